package robustness

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// withMounts returns a Binary that runs Vermilion in its own mount namespace, as in a container. A shell sets up the
// mounts in the server's directory and then executes the server.
func withMounts(t *testing.T, mounts string, args ...string) oracle.Binary {
	t.Helper()
	if text, err := exec.Command("unshare", "-m", "true").CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: nothing can be mounted here: %v %s", err, text)
	}
	bin := oracle.Ours(t)
	bin.Args = append([]string{"-m", "sh", "-e", "-c", mounts + ` && exec "$@"`, "sh", bin.Path}, args...)
	bin.Path = "unshare"
	return bin
}

// TestRewriteMountedFile rewrites a configuration file that can't be replaced, because it is mounted as a single file.
func TestRewriteMountedFile(t *testing.T) {
	for name, mounts := range map[string]string{
		"in a directory":           `mount --bind real.conf etc/redis.conf`,
		"in a read-only directory": `mount --bind etc etc && mount --bind real.conf etc/redis.conf && mount -o remount,bind,ro etc`,
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			write(t, filepath.Join(dir, "real.conf"), "# mine\nhz 20\n"+strings.Repeat("# a long remark\n", 100))
			write(t, filepath.Join(dir, "etc", "redis.conf"), "")
			for _, hz := range []string{"30", "40"} {
				s, err := oracle.Launch(withMounts(t, mounts, "etc/redis.conf"), dir, oracle.Options{})
				if err != nil {
					t.Fatal(err)
				}
				c := s.Client(t)
				c.Must(t, "CONFIG", "SET", "hz", hz)
				c.Must(t, "CONFIG", "REWRITE")
				if err := s.Stop(); err != nil {
					t.Error(err)
				}
				text, err := os.ReadFile(filepath.Join(dir, "real.conf"))
				if err != nil || !strings.HasPrefix(string(text), "# mine\nhz "+hz+"\n") {
					t.Errorf("%v, the file is\n%s", err, text)
				}
			}
			if left, _ := filepath.Glob(filepath.Join(dir, "*", "redis.conf?*")); len(left) != 0 {
				t.Errorf("files left behind: %q", left)
			}
		})
	}
}

// TestMountedNodesFile runs a cluster node whose nodes.conf is a mount point and so cannot be replaced.
func TestMountedNodesFile(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "nodes.conf"), "")
	var ids [2]string
	for i := range ids {
		s, err := oracle.Launch(withMounts(t, "mount --bind nodes.conf nodes.conf"), dir, oracle.Options{TCP: true, Args: []string{"--cluster-enabled", "yes"}})
		if err != nil {
			t.Fatal(err)
		}
		c := s.Client(t)
		ids[i] = c.Must(t, "CLUSTER", "MYID").String()
		if i == 0 {
			c.Must(t, "CLUSTER", "ADDSLOTS", "7")
			c.Must(t, "CLUSTER", "SAVECONFIG")
		} else if slots := c.Must(t, "CLUSTER", "SLOTS"); len(slots.Elems) != 1 {
			t.Errorf("after the restart: slots %s", slots)
		}
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
	}
	if ids[0] != ids[1] {
		t.Errorf("the node %s has become %s", ids[0], ids[1])
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
