//go:build linux

package sentinel

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

const password = "redis"

// process is a server or a Sentinel. Its directory holds its executable, configuration file and log.
type process struct {
	t       *testing.T
	dir     string
	port    string
	program string // name of the executable in dir
	args    []string
	tls     *tls.Config // client configuration; nil without TLS
	cmd     *exec.Cmd
}

// prepare creates the directory, and replaces PORT in the configuration with a free port. The process is killed at the
// end of the test.
func prepare(t *testing.T, program, config string, args ...string) *process {
	t.Helper()
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	p := &process{t: t, dir: t.TempDir(), port: fmt.Sprint(port), program: program, args: args}
	config = strings.ReplaceAll(config, "PORT", p.port) + "dir " + p.dir + "\nlogfile log\n"
	if err := os.WriteFile(p.path("conf"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of %s on port %s:\n%s", p.program, p.port, p.text("log"))
		}
		p.kill()
	})
	return p
}

func (p *process) path(name string) string { return filepath.Join(p.dir, name) }

func (p *process) text(name string) string {
	b, err := os.ReadFile(p.path(name))
	if err != nil && !os.IsNotExist(err) {
		p.t.Fatal(err)
	}
	return string(b)
}

// start starts the process with the given binary, and waits until it responds.
func (p *process) start(bin oracle.Binary) {
	p.t.Helper()
	program := p.path(p.program)
	os.Remove(program) // left by an earlier start
	target, err := filepath.Abs(bin.Path)
	if err == nil {
		err = os.Symlink(target, program)
	}
	if err != nil {
		p.t.Fatal(err)
	}
	p.cmd = exec.Command(program, append([]string{p.path("conf")}, p.args...)...)
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	oracle.Eventually(p.t, p.program+" answers", func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:"+p.port)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
}

func (p *process) kill() {
	if p.cmd != nil {
		p.cmd.Process.Kill()
		p.cmd.Wait() // the error only reports the kill
		p.cmd = nil
	}
}

// do sends a command on a new connection, because Sentinels disconnect clients when roles change.
func (p *process) do(argv ...string) (oracle.Reply, error) {
	conn, err := net.DialTimeout("tcp", "127.0.0.1:"+p.port, time.Second)
	if err != nil {
		return oracle.Reply{}, err
	}
	defer conn.Close()
	if p.tls != nil {
		conn = tls.Client(conn, p.tls)
	}
	c := oracle.NewClient(conn)
	if strings.Contains(p.text("conf"), "requirepass") {
		if _, err := c.Do("AUTH", password); err != nil {
			return oracle.Reply{}, err
		}
	}
	return c.Do(argv...)
}

// info returns an INFO field, or "" if the process does not respond.
func (p *process) info(field string) string {
	r, err := p.do("INFO")
	if err != nil {
		return ""
	}
	_, rest, _ := strings.Cut(string(r.Text), "\n"+field+":")
	value, _, _ := strings.Cut(rest, "\r\n")
	return value
}

// table converts a reply of alternating names and values to a map.
func table(r oracle.Reply) map[string]string {
	m := map[string]string{}
	for i := 0; i+1 < len(r.Elems); i += 2 {
		m[string(r.Elems[i].Text)] = string(r.Elems[i+1].Text)
	}
	return m
}
