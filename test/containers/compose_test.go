package containers

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

const repository = "../.."

var nodes = []string{"node1", "node2", "node3"}

// TestCompose follows a newcomer from "docker compose up" in a checkout, through failures, to "down" and "up".
func TestCompose(t *testing.T) {
	needDocker(t)
	buildGoStandIn(t)
	p := newProject(t, repository)
	p.up()
	checkSameImage(t, "vermilion", release)
	checkBuildContext(t)
	p.checkPublishedPorts()
	p.awaitLog("console", "http://127.0.0.1:8001/")
	p.checkConsole()

	w := startWriter(p)
	w.awaitWrites()
	for range 2 {
		leader := p.leader()
		p.compose("kill", leader)
		w.awaitWrites()
		p.checkConsole()
		p.up()
	}
	p.compose("restart")
	w.awaitWrites()
	p.compose("kill")
	p.up()
	w.awaitWrites()
	acknowledged := w.stop()

	before := p.exec("node1", "hostname -i")
	subnet := docker(t, "network", "inspect", "--format={{(index .IPAM.Config 0).Subnet}}", p.network())
	p.compose("down")
	docker(t, "network", "create", "--subnet", subnet, "occupied")
	defer docker(t, "network", "rm", "occupied")
	p.up()
	if p.exec("node1", "hostname -i") == before {
		t.Fatalf("node1 still has the address %s", before)
	}
	stored := strings.Fields(p.client("redis-cli -h redis smembers written"))
	for _, member := range acknowledged {
		if !slices.Contains(stored, member) {
			t.Fatalf("write %s of %d was acknowledged, and is lost", member, len(acknowledged))
		}
	}
	p.checkPublishedPorts()
	p.checkConsole()
}

// buildGoStandIn builds an image with the name of the Dockerfile's base image. Its "go" writes the files of the release
// image to the file that follows -layer.
func buildGoStandIn(t *testing.T) {
	dockerfile, err := os.ReadFile(filepath.Join(repository, "Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	base := regexp.MustCompile(`(?m)^FROM (golang:\S+)`).FindSubmatch(dockerfile)
	if base == nil {
		t.Fatal("the Dockerfile does not start from Go's image")
	}
	dir := t.TempDir()
	archive := filepath.Join(dir, "image.tar")
	docker(t, "save", "--output", archive, release)
	must(t, "tar", "-xf", archive, "-C", dir, "--strip-components=1", "--wildcards", "*/layer.tar")
	writeFile(t, dir, "go", `#!/bin/sh
		while [ $# != 0 ] && [ "$1" != -layer ]; do shift; done
		[ $# = 0 ] || cp /release.tar "$2"`)
	writeFile(t, dir, "Dockerfile", `FROM scratch
		ADD layer.tar /
		COPY layer.tar /release.tar
		COPY go /usr/bin/
		RUN chmod +x /usr/bin/go`)
	docker(t, "build", "--tag", string(base[1]), dir)
}

// checkBuildContext checks that .dockerignore admits every file that the real go command would compile or embed.
func checkBuildContext(t *testing.T) {
	stage := docker(t, "build", "--quiet", "--target=build", repository)
	context := strings.Fields(docker(t, "run", "--rm", stage, "find", ".", "-type", "f"))
	root, err := filepath.Abs(repository)
	if err != nil {
		t.Fatal(err)
	}
	const format = "{{range .GoFiles}}{{$.Dir}}/{{.}}\n{{end}}{{range .SFiles}}{{$.Dir}}/{{.}}\n{{end}}" +
		"{{range .EmbedFiles}}{{$.Dir}}/{{.}}\n{{end}}"
	files := must(t, "go", "list", "-C", root, "-deps", "-f", format, "./cmd/...") + "\n" +
		must(t, "go", "list", "-C", filepath.Join(root, "dist"), "-deps", "-f", format, "./build")
	for file := range strings.SplitSeq(files, "\n") {
		if name, ours := strings.CutPrefix(file, root+"/"); ours && !slices.Contains(context, "./"+name) {
			t.Errorf(".dockerignore excludes %s", name)
		}
	}
}

// checkSameImage compares the settings of two images, and the names, owners and modes of their files.
func checkSameImage(t *testing.T, a, b string) {
	describe := func(image string) []string {
		format := ""
		for _, field := range strings.Fields("Entrypoint Cmd Env User WorkingDir Volumes ExposedPorts StopSignal") {
			format += fmt.Sprintf("%s {{json (index .Config %[1]q)}}\n", field)
		}
		settings := docker(t, "inspect", "--format", format, image)
		const list = "stat -c '%N %u:%g %a' $(find /bin /data /etc /run /tmp /usr /var)"
		files := docker(t, "run", "--rm", image, "sh", "-c", list)
		return strings.Split(settings+"\n"+files, "\n")
	}
	images := map[string][]string{a: describe(a), b: describe(b)}
	for name, lines := range images {
		for _, line := range lines {
			if !slices.Contains(images[a], line) || !slices.Contains(images[b], line) {
				t.Errorf("only %s has: %s", name, line)
			}
		}
	}
}

// checkPublishedPorts checks that the host can write through the relay, and that other machines cannot.
func (p *project) checkPublishedPorts() {
	t := p.t
	conn, err := net.Dial("tcp", "localhost:6379")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if reply := oracle.NewClient(conn).Must(t, "SET", "greeting", "hello"); string(reply.Text) != "OK" {
		t.Errorf("SET: %s", reply)
	}
	for _, service := range strings.Fields(p.compose("config", "--services")) {
		ports := docker(t, "port", p.container(service))
		if strings.Count(ports, "->") != strings.Count(ports, "-> 127.0.0.1:") {
			t.Errorf("%s publishes %s", service, ports)
		}
	}
}

// checkConsole loads the console's page, logs in as that page does, and reads a key.
func (p *project) checkConsole() {
	t := p.t
	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar, Timeout: patience}
	var session struct{ Token, Raft string }
	request := func(method, path, body string) []byte {
		r, err := http.NewRequest(method, "http://localhost:8001"+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("X-Console-Token", session.Token)
		response, err := browser.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s, %v: %s", path, response.Status, err, text)
		}
		return text
	}
	request("GET", "/", "")
	text := request("POST", "/api/session", `{"begin": true}`)
	if err := json.Unmarshal(text, &session); err != nil || session.Raft != "vermilion" {
		t.Fatalf("the console does not show the group: %s (%v)", text, err)
	}
	reply := request("POST", "/api/command", `{"commands": [["GET", "greeting"]]}`)
	if !strings.Contains(string(reply), "hello") {
		t.Errorf("the console reads %s", reply)
	}
}

// leader returns the service that leads the group.
func (p *project) leader() (service string) {
	eventually(p.t, "a leader", func() bool {
		for _, service = range nodes {
			if strings.Contains(p.exec(service, "redis-cli -p 7379 info raft"), "raft_serves_as_leader:1") {
				return true
			}
		}
		return false
	})
	return service
}

// A writer is a container that keeps adding numbers to a set, through the relay. It prints each
// number that was acknowledged.
type writer struct {
	t         *testing.T
	container string
}

func startWriter(p *project) *writer {
	const script = `i=0
		while i=$((i + 1)); do
			[ "$(redis-cli -h redis -t 2 sadd written $i 2>&1)" != 1 ] || echo $i
		done`
	w := &writer{p.t, docker(p.t, "run", "--detach", "--network", p.network(), release, "sh", "-c", script)}
	p.t.Cleanup(func() { docker(p.t, "rm", "--force", "--volumes", w.container) })
	return w
}

func (w *writer) acknowledged() []string { return strings.Fields(docker(w.t, "logs", w.container)) }

// awaitWrites waits until the group has acknowledged further writes.
func (w *writer) awaitWrites() {
	w.t.Helper()
	want := len(w.acknowledged()) + 50
	eventually(w.t, "more writes", func() bool { return len(w.acknowledged()) >= want })
}

// stop ends the writer, and returns the numbers that were acknowledged.
func (w *writer) stop() []string {
	docker(w.t, "kill", w.container)
	docker(w.t, "wait", w.container)
	return w.acknowledged()
}
