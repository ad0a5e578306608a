package kubernetes

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// TestUpgrades changes a release in the ways that are each one "helm upgrade".
func TestUpgrades(t *testing.T) {
	inEveryMode(t, func(t *testing.T, r *release) {
		var d dataset
		r.install()
		r.fill(&d)
		r.checkRefused("")
		_, err := run("kubectl", "run", "unrestricted", "--image=vermilion", "--namespace", r.namespace)
		if err == nil || !strings.Contains(err.Error(), "violates PodSecurity") {
			t.Fatalf("the namespace does not refuse an unrestricted pod: %v", err)
		}

		pods := r.podFields(".metadata.uid")
		r.helm("upgrade")
		if r.secret("password") != r.password || !slices.Equal(r.podFields(".metadata.uid"), pods) {
			t.Fatal("an upgrade without changes replaced the password or a pod")
		}

		r.changeSettings(&d)

		const password = `new "pass\word" $HOME #1`
		old := r.password
		r.survive(&d, "new password", func() {
			r.helm("upgrade", "--set-literal=auth.password="+password)
			r.password = password
		}, password)
		r.checkRefused(old)

		if restarts := r.podFields(".status.containerStatuses[*].restartCount"); slices.Max(restarts) != "0" {
			t.Errorf("containers have crashed: %v", restarts)
		}
	})
}

// TestGroupUsers checks that a Raft group's users and settings follow Helm, also without --wait, and not a restart.
func TestGroupUsers(t *testing.T) {
	inModes(t, []string{"durable"}, func(t *testing.T, r *release) {
		r.install(r.secure())
		first := r.password
		wantPolicy := func(password, want string) {
			t.Helper()
			r.eventually(func() error {
				got, err := r.client("", password).ConfigGet(t.Context(), "maxmemory-policy").Result()
				if err == nil && got["maxmemory-policy"] != want {
					t.Fatalf("the group has %v, want %s", got, want)
				}
				return err
			})
		}

		r.helm("upgrade", "--set=auth.password=second,config.maxmemory-policy=volatile-lru", "--no-hooks")
		wantPolicy(first, "noeviction")
		r.checkRefused("second")
		r.wantAlive(r.name + "-0")

		r.helm("upgrade", "--no-hooks=false")
		wantPolicy("second", "volatile-lru")

		r.must("helm", "rollback", r.name, "1", "--namespace", r.namespace)
		t.Log(r.kubectl("logs", "--selector=app.kubernetes.io/component=apply"))
		wantPolicy(first, "noeviction")
		r.kubectl("rollout", "status", "statefulset", r.name, "--timeout", patience.String())
		r.checkRefused("second")

		r.must("sh", "-c", "echo third | kubectl exec -i --namespace "+r.namespace+" "+r.name+"-0 -c server -- "+
			"redis-pod expand /dev/stdin /data/raft/rescue")
		r.eventually(func() error { return r.client("rescue", "third").Ping(t.Context()).Err() })
	})
}

// changeSettings causes a rolling restart. In a Raft group, one of the settings belongs to the group, and the other to
// each node.
func (r *release) changeSettings(d *dataset) {
	r.t.Helper()
	settings := map[string]string{"maxmemory-policy": "volatile-lru", "loglevel": "verbose"}
	var values []string
	for name, value := range settings {
		values = append(values, "--set=config."+name+"="+value)
	}
	r.survive(d, "new settings", func() { r.helm("upgrade", values...) })
	for _, pod := range r.servers() {
		for name, value := range settings {
			got, err := r.ask(pod, r.password, "CONFIG", "GET", name).StringSlice()
			if !slices.Equal(got, []string{name, value}) {
				r.t.Errorf("%s has %q, %v; want %s", pod, got, err, value)
			}
		}
	}
}

func (r *release) checkRefused(password string) {
	r.t.Helper()
	for _, pod := range r.servers() {
		if err := r.ask(pod, password, "INFO").Err(); !redis.IsAuthError(err) {
			r.t.Errorf("%s answers the password %q with %v", pod, password, err)
		}
	}
}

// TestDisks takes the data away from masters, and restarts all pods at once.
func TestDisks(t *testing.T) {
	inEveryMode(t, func(t *testing.T, r *release) {
		var d dataset
		r.install()
		r.fill(&d)
		r.check(&d, "installation")
		r.crash(r.master(), func() {})
		r.survive(&d, "crash", func() {})
		if r.mode == "standalone" {
			return
		}

		// The container is back, at the same address, before the others can have noticed. Asynchronous replication
		// may lose the last writes before a crash, so the writer starts after it.
		master := r.master()
		volume := r.volume(master)
		r.crash(master, func() { erase(t, volume) })
		r.survive(&d, "crash with an empty disk", func() {})

		master = r.master()
		r.survive(&d, "new pod with a new volume", func() {
			r.kubectl("delete", "pvc/data-"+master, "pod/"+master, "--wait=false")
			r.awaitNewVolume(master)
		})

		r.survive(&d, "all pods at once", r.deleteAllPods)
	})
}

// TestTwoMastersLoseTheirDisks leaves too few masters for an election.
func TestTwoMastersLoseTheirDisks(t *testing.T) {
	inModes(t, []string{"cluster"}, func(t *testing.T, r *release) {
		var d dataset
		r.install()
		r.fill(&d)
		r.check(&d, "installation")
		roles, _, err := r.roles()
		if err != nil {
			t.Fatal(err)
		}
		masters := slices.Sorted(maps.Keys(roles))
		first, second := r.volume(masters[0]), r.volume(masters[1])
		r.crash(masters[0], func() {
			erase(t, first)
			r.crash(masters[1], func() { erase(t, second) })
		})
		r.awaitCopies()
		r.survive(&d, "two empty disks", func() {})
	})
}

// TestLostWrites restarts a master without its latest writes, and then all pods while a master has no data at all.
func TestLostWrites(t *testing.T) {
	inModes(t, []string{"cluster", "sentinel"}, func(t *testing.T, r *release) {
		var d dataset
		r.install("--set=config.appendonly=no")
		r.fill(&d)
		master := r.master()
		r.save(master)
		r.fill(&d)
		r.check(&d, "installation")
		r.crash(master, func() {})
		r.survive(&d, "crash with an old snapshot", func() {})

		// The short grace period leaves little time for a failover. The writer starts afterwards, because without an
		// append-only file, pods that are killed together lose their latest writes.
		for _, pod := range r.servers() {
			r.save(pod)
		}
		master = r.master()
		volume := r.volume(master)
		old := r.podFields(".metadata.uid")
		r.crash(master, func() {
			erase(t, volume)
			r.kubectl("delete", "pods", "--all", "--wait=false", "--grace-period=3")
		})
		r.awaitEnded(old)
		r.survive(&d, "all pods at once, and an empty disk", func() {})
	})
}

func (r *release) save(pod string) {
	r.t.Helper()
	if err := r.ask(pod, r.password, "SAVE").Err(); err != nil {
		r.t.Fatalf("SAVE on %s: %v", pod, err)
	}
}

// volume returns the directory of a pod's volume on the node.
func (r *release) volume(pod string) string {
	r.t.Helper()
	return r.get("pv/"+r.get("pvc/data-"+pod, ".spec.volumeName"), ".spec.local.path")
}

func (r *release) master() string {
	r.t.Helper()
	var masters map[string]int
	r.eventually(func() (err error) {
		masters, _, err = r.roles()
		return err
	})
	return slices.Min(slices.Collect(maps.Keys(masters)))
}

// crash freezes the server of a pod, calls meanwhile, and kills the server. The kubelet restarts it.
func (r *release) crash(pod string, meanwhile func()) {
	r.t.Helper()
	id := r.get("pod/"+pod, `.status.containerStatuses[?(@.name=="server")].containerID`)
	id = strings.TrimPrefix(id, "containerd://")
	var pids []string
	for line := range strings.Lines(r.must("ctr", "tasks", "ps", id)) {
		pids = append(pids, strings.Fields(line)[0])
	}
	list := strings.Join(pids[1:], " ") // without the heading
	r.must("sh", "-c", "kill -STOP "+list)
	meanwhile()
	r.must("sh", "-c", "kill -KILL "+list+" || true") // the first process takes the others with it
}

func (r *release) deleteAllPods() {
	r.t.Helper()
	old := r.podFields(".metadata.uid")
	r.kubectl("delete", "pods", "--all", "--wait=false")
	r.awaitEnded(old)
}

// awaitEnded waits until the pods with the given UIDs are gone. kubectl can mistake a new pod for the old one of the
// same name.
func (r *release) awaitEnded(old []string) {
	r.t.Helper()
	r.eventually(func() error {
		for _, uid := range r.podFields(".metadata.uid") {
			if slices.Contains(old, uid) {
				return fmt.Errorf("the pod %s has not ended", uid)
			}
		}
		return nil
	})
}

func erase(t *testing.T, volume string) {
	t.Helper()
	files, err := os.ReadDir(volume)
	if len(files) == 0 {
		t.Fatalf("the volume %s has no files: %v", volume, err)
	}
	for _, file := range files {
		if err := os.RemoveAll(filepath.Join(volume, file.Name())); err != nil {
			t.Fatal(err)
		}
	}
}

// awaitNewVolume waits until a deleted claim has been created again, which happens only after its pod has ended.
func (r *release) awaitNewVolume(pod string) {
	r.t.Helper()
	r.eventually(func() error {
		deleted, err := run("kubectl", "get", "pvc/data-"+pod, "--namespace", r.namespace,
			"--output=jsonpath={.metadata.deletionTimestamp}")
		if deleted != "" {
			return fmt.Errorf("%s still has its old volume", pod)
		}
		return err
	})
}
