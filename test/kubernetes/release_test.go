package kubernetes

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
)

const (
	chart = "../../dist/helm/vermilion"
	// patience only ends a test that is failing.
	patience = 5 * time.Minute
)

// smallValues let all releases fit on the one node.
var smallValues = []string{
	"--set=podAntiAffinityPreset=soft,resources.requests.cpu=1m,resources.requests.memory=32Mi",
	"--set=resources.limits.memory=256Mi,sentinel.resources.requests.cpu=1m,backup.resources.requests.cpu=1m",
}

// A release is an installation of the chart.
type release struct {
	t               *testing.T
	namespace, name string
	mode            string
	masters, copies int      // the number of servers is their product
	shards          bool     // the mode is durable, with durable.shards
	values          []string // flags of helm
	seed            string   // the host that clients connect to, unless that is the release's Service
	password        string   // of the default user
	tls             *tls.Config
}

// inEveryMode runs a test once for each mode, with a release in a new namespace that is not installed yet.
func inEveryMode(t *testing.T, test func(*testing.T, *release)) {
	inModes(t, []string{"cluster", "sentinel", "durable", "standalone"}, test)
}

func inModes(t *testing.T, modes []string, test func(*testing.T, *release)) {
	if os.Getenv("VERMILION_SANDBOX") == "" {
		oracletest.Missing(t, "there is no Kubernetes cluster; use test/full kubernetes")
	}
	t.Parallel()
	for _, r := range []release{
		{mode: "cluster", masters: 3, copies: 2},
		{mode: "sentinel", masters: 1, copies: 3},
		{mode: "durable", masters: 1, copies: 3},
		{mode: "standalone", masters: 1, copies: 1},
	} {
		if !slices.Contains(modes, r.mode) {
			continue
		}
		t.Run(r.mode, func(t *testing.T) {
			t.Parallel()
			r.t = t
			r.name = "vermilion"
			r.namespace = strings.ToLower(strings.ReplaceAll(t.Name(), "/", "-") + "-" + rand.Text()[:4])
			r.values = append([]string{"--set=mode=" + r.mode}, smallValues...)
			r.kubectl("create", "namespace", r.namespace)
			t.Cleanup(r.deleteNamespace)
			r.kubectl("label", "namespace", r.namespace, "pod-security.kubernetes.io/enforce=restricted")
			test(t, &r)
		})
	}
}

func (r *release) deleteNamespace() {
	if r.t.Failed() {
		for _, command := range []string{
			"get pods --output=wide",
			"get events --field-selector=type=Warning,reason!=FailedScheduling,reason!=Unhealthy",
			"logs --selector=app.kubernetes.io/name --all-containers --prefix --tail=60 --ignore-errors",
		} {
			output, err := run("kubectl", append(strings.Fields(command), "--namespace", r.namespace)...)
			r.t.Logf("kubectl %s: %v\n%s", command, err, output)
		}
	}
	r.kubectl("delete", "namespace", r.namespace, "--wait=false")
}

// run runs a program and returns its standard output.
func run(program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSpace(string(output)), err
}

func (r *release) must(program string, args ...string) string {
	r.t.Helper()
	output, err := run(program, args...)
	if err != nil {
		r.t.Fatal(err)
	}
	return output
}

func (r *release) kubectl(args ...string) string {
	r.t.Helper()
	return r.must("kubectl", append([]string{"--namespace", r.namespace}, args...)...)
}

// get returns the fields of an object that a JSONPath expression selects.
func (r *release) get(object, path string) string {
	r.t.Helper()
	return r.kubectl("get", object, "--output=jsonpath={"+path+"}")
}

// secret returns a key of the release's Secret.
func (r *release) secret(key string) string {
	r.t.Helper()
	value, err := base64.StdEncoding.DecodeString(r.get("secret/"+r.name, ".data."+key))
	if err != nil || len(value) == 0 {
		r.t.Fatalf("the Secret has no key %s: %v", key, err)
	}
	return string(value)
}

// helm installs or upgrades the release with further values, and waits until it is ready.
func (r *release) helm(command string, values ...string) {
	r.t.Helper()
	r.values = append(r.values, values...)
	args := []string{command, r.name, chart, "--namespace", r.namespace, "--wait", "--timeout", patience.String()}
	r.must("helm", append(args, r.values...)...)
	r.awaitService()
}

// awaitService is needed because kube-proxy learns of a ready pod a moment after Helm.
func (r *release) awaitService() {
	r.t.Helper()
	r.eventually(func() error {
		conn, err := net.Dial("tcp", r.host("")+":6379")
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func (r *release) install(values ...string) {
	r.t.Helper()
	r.helm("install", values...)
	r.password = r.secret("password")
}

// host returns the fully qualified name of the Service with the given suffix.
func (r *release) host(suffix string) string {
	return r.name + suffix + "." + r.namespace + ".svc.cluster.local"
}

// servers returns the names of the servers' pods.
func (r *release) servers() []string {
	var pods []string
	for i := range r.masters * r.copies {
		if r.shards && i >= r.copies {
			pods = append(pods, fmt.Sprint(r.name, "-s", i/r.copies+1, "-", i%r.copies))
		} else {
			pods = append(pods, fmt.Sprint(r.name, "-", i))
		}
	}
	return pods
}

// podFields returns the fields that a JSONPath expression selects in the pods of all servers and Sentinels.
func (r *release) podFields(path string) []string {
	r.t.Helper()
	return strings.Fields(r.kubectl("get", "pods", "--output=jsonpath={.items[*]"+path+"}",
		"--selector=app.kubernetes.io/component in (server,sentinel),app.kubernetes.io/instance="+r.name))
}

// eventually repeats check until it succeeds.
func (r *release) eventually(check func() error) {
	r.t.Helper()
	deadline := time.Now().Add(patience)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			r.t.Fatalf("after %v: %v", patience, err)
		}
		time.Sleep(time.Second)
	}
}

// setShards makes the release a durable cluster with a number of shards, and returns the value for that.
func (r *release) setShards(n int) string {
	r.shards, r.masters = true, n
	return fmt.Sprint("--set=durable.shards=", n)
}
