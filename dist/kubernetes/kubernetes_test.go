package kubernetes

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"vermilion/internal/base/version"
)

// object holds the fields of a Kubernetes object that the test uses.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string // for a ConfigMap
	Spec     struct {
		// For a StatefulSet:
		Template            struct{ Spec pod }
		Replicas            int
		ServiceName         string `yaml:"serviceName"`
		PodManagementPolicy string `yaml:"podManagementPolicy"`
		// For a Service:
		PublishNotReadyAddresses bool `yaml:"publishNotReadyAddresses"`
		Ports                    []port
	}
}

type pod struct {
	InitContainers []container `yaml:"initContainers"`
	Containers     []container
}

type container struct {
	Image          string
	Command        []string
	Ports          []port
	StartupProbe   *probe `yaml:"startupProbe"`
	ReadinessProbe *probe `yaml:"readinessProbe"`
	LivenessProbe  *probe `yaml:"livenessProbe"`
}

type port struct {
	Name          string
	ContainerPort int    `yaml:"containerPort"`
	TargetPort    string `yaml:"targetPort"`
}

type probe struct {
	Exec    struct{ Command []string }
	HTTPGet struct{ Path, Port string } `yaml:"httpGet"`
}

func readObjects(t *testing.T, file string) (objects []object) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for d := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var o object
		if err := d.Decode(&o); errors.Is(err, io.EOF) {
			return objects
		} else if err != nil {
			t.Fatal(err)
		}
		objects = append(objects, o)
	}
}

// TestExamples runs the commands of the first two pods of each StatefulSet with their configuration, and then runs
// their probes. Paths and host names are replaced with local ones.
func TestExamples(t *testing.T) {
	bin := t.TempDir()
	build := exec.Command("go", "build", "-o", bin, "./cmd/redis-server", "./cmd/redis-sentinel", "./cmd/redis-cli")
	build.Dir = filepath.Join("..", "..")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	files, err := filepath.Glob("*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	for _, file := range files {
		if file == groupFile {
			t.Run(file, func(t *testing.T) { runGroup(t, bin) })
			continue
		}
		config := map[string]string{}
		for _, o := range readObjects(t, file) {
			switch o.Kind {
			case "ConfigMap":
				config = o.Data
			case "StatefulSet":
				for n := range 2 {
					host := fmt.Sprint(o.Metadata.Name, "-", n)
					t.Run(file+"/"+host, func(t *testing.T) { runPod(t, bin, host, config, o.Spec.Template.Spec) })
				}
			}
		}
	}
}

func runPod(t *testing.T, bin, host string, config map[string]string, p pod) {
	dir, port, metricsPort := t.TempDir(), freePort(t), localPorts(t)["metrics"]
	localize := strings.NewReplacer("/config", dir+"/config", "/data", dir+"/data", "redis-0.redis", "127.0.0.1",
		"$(POD_IP)", "127.0.0.1", "$(POD_NAME)", host, "$(POD_NAMESPACE)", "default", "26379", port,
		"9121", metricsPort).Replace
	for name, text := range config {
		write(t, filepath.Join(dir, "config", name), localize(text))
	}
	if err := os.Mkdir(filepath.Join(dir, "data"), 0o755); err != nil {
		t.Fatal(err)
	}
	command := func(words []string, more ...string) *exec.Cmd {
		words = append(slices.Clone(words), more...)
		for i := range words {
			words[i] = localize(words[i])
		}
		if strings.HasPrefix(words[0], "redis-") {
			words[0] = filepath.Join(bin, words[0])
		}
		cmd := exec.Command(words[0], words[1:]...)
		cmd.Env = append(os.Environ(), "HOSTNAME="+host)
		return cmd
	}
	for _, c := range p.InitContainers {
		for range 2 { // the second run simulates a restart, which must keep the existing files
			if out, err := command(c.Command).CombinedOutput(); err != nil {
				t.Fatalf("%q: %v\n%s", c.Command, err, out)
			}
		}
	}
	c := p.Containers[0]
	checkImage(t, c)
	startServer(t, command(c.Command, "--port", port))
	for _, p := range []*probe{c.ReadinessProbe, c.StartupProbe, c.LivenessProbe} {
		if p == nil {
			continue
		}
		if path := p.HTTPGet.Path; path != "" {
			checkClusterProbe(t, "http://127.0.0.1:"+metricsPort+path, command([]string{"redis-cli", "-e", "-p", port},
				"cluster", "addslotsrange", "0", "16383"))
			continue
		}
		probeCmd := p.Exec.Command
		if !slices.Contains(probeCmd, "-p") {
			probeCmd = slices.Insert(slices.Clone(probeCmd), 1, "-p", port)
		}
		var out []byte
		var err error
		for range 600 { // wait for at least a minute
			if out, err = command(probeCmd).CombinedOutput(); err == nil {
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
		if err != nil || string(out) != "PONG\n" {
			t.Errorf("%q: %v, %q", probeCmd, err, out)
		}
	}
}

// checkClusterProbe expects a probe to fail until a command has made the node a working cluster.
func checkClusterProbe(t *testing.T, url string, addSlots *exec.Cmd) {
	t.Helper()
	eventually(t, func() error { return checkURL(strings.Replace(url, "/ready", "/healthz", 1)) })
	if checkURL(url) == nil {
		t.Error("the probe succeeds while the cluster is down")
	}
	if out, err := addSlots.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	eventually(t, func() error { return checkURL(url) })
}

func checkImage(t *testing.T, c container) {
	t.Helper()
	if want := "vermilion:" + version.Vermilion; c.Image != want {
		t.Errorf("image is %s, want %s", c.Image, want)
	}
}

// startServer starts a server, and kills it at the end of the test.
func startServer(t *testing.T, server *exec.Cmd) {
	t.Helper()
	var log bytes.Buffer
	server.Stdout, server.Stderr = &log, &log
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		server.Process.Kill()
		server.Wait()
		if t.Failed() {
			t.Logf("log of %q:\n%s", server.Args, &log)
		}
	})
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// freePort returns an unused port that is low enough for the cluster bus port, which is 10000 higher.
func freePort(t *testing.T) string {
	t.Helper()
	for {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		if port := l.Addr().(*net.TCPAddr).Port; port < 55000 {
			return strconv.Itoa(port)
		}
	}
}
