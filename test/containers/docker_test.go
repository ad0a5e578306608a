package containers

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
)

const (
	// release is the image from dist/build.
	release = "vermilion:release"
	// patience only ends a test that is failing.
	patience = 3 * time.Minute
)

func needDocker(t *testing.T) {
	t.Helper()
	if os.Getenv("VERMILION_SANDBOX") == "" {
		oracletest.Missing(t, "there is no Docker engine; use test/full containers")
	}
}

// run runs a program and returns its standard output.
func run(program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s%s", program, strings.Join(args, " "), err, output, &stderr)
	}
	return strings.TrimSpace(string(output)), err
}

func must(t *testing.T, program string, args ...string) string {
	t.Helper()
	output, err := run(program, args...)
	if err != nil {
		t.Fatal(err)
	}
	return output
}

func docker(t *testing.T, args ...string) string {
	t.Helper()
	return must(t, "docker", args...)
}

// eventually waits for a condition. It polls slowly, because each attempt starts programs.
func eventually(t *testing.T, description string, cond func() bool) {
	t.Helper()
	for start := time.Now(); !cond(); time.Sleep(200 * time.Millisecond) {
		if time.Since(start) > patience {
			t.Fatalf("timed out waiting for: %s", description)
		}
	}
}

func writeFile(t *testing.T, dir, name, text string) {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// A project is a set of services from the compose.yaml in a directory.
type project struct {
	t         *testing.T
	dir, name string
}

// newProject returns a project that is removed when the test ends.
func newProject(t *testing.T, dir string) *project {
	p := &project{t: t, dir: dir, name: strings.ToLower(rand.Text()[:8])}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(p.compose("ps", "--all"), "\n", p.compose("logs", "--tail=60"))
		}
		p.compose("down", "--volumes", "--timeout=0")
	})
	return p
}

func (p *project) compose(args ...string) string {
	p.t.Helper()
	options := []string{"--project-directory", p.dir, "--project-name", p.name}
	return must(p.t, "docker-compose", append(options, args...)...)
}

// up starts the services, and waits until their health checks pass.
func (p *project) up() {
	p.t.Helper()
	p.compose("up", "--wait", fmt.Sprint("--wait-timeout=", patience.Seconds()))
}

// exec runs a shell command in the container of a service.
func (p *project) exec(service, command string) string {
	p.t.Helper()
	return docker(p.t, "exec", p.container(service), "sh", "-c", command)
}

func (p *project) container(service string) string { return p.name + "-" + service + "-1" }

func (p *project) network() string { return p.name + "_default" }

// client runs a shell command in a new container on the project's network.
func (p *project) client(command string) string {
	p.t.Helper()
	return docker(p.t, "run", "--rm", "--network", p.network(), release, "sh", "-c", command)
}

// awaitLog waits until a service has logged a text.
func (p *project) awaitLog(service, text string) {
	p.t.Helper()
	eventually(p.t, "the log has "+text, func() bool { return strings.Contains(p.compose("logs", service), text) })
}
