package config

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"vermilion/internal/testutil/oracletest"
)

// oracle is a running redis-server 8.0, used as the reference.
type oracle struct {
	*oracletest.Server
	t   *testing.T
	dir string
}

// later lists the parameters added to Redis after the oracle's version.
var later = []string{
	// 8.2
	"cluster-slot-stats-enabled", "lazyexpire-nested-arbitrary-keys",
	// 8.4
	"aof-load-corrupt-tail-max-size", "cluster-slot-migration-handoff-max-lag-bytes",
	"cluster-slot-migration-write-pause-timeout", "cluster-slot-migration-sync-buffer-drain-timeout",
	"cluster-slot-migration-max-archived-tasks", "lookahead",
	// 8.6
	"key-memory-histograms", "stream-idmp-duration", "stream-idmp-maxsize", "tls-auth-clients-user",
	"vset-force-single-threaded-execution",
	// 8.8
	"array-slice-size", "array-sparse-kmax", "array-sparse-kmin", "slowlog-entry-max-argc",
	"slowlog-entry-max-string-len",
}

// laterWords removes values added after the oracle's version from error messages.
var laterWords = strings.NewReplacer("tmdnocaSTIV", "tmdn", ", flushdb", "", ", volatile-lrm", "", ", allkeys-lrm", "")

// unknownToOracle reports whether the oracle lacks the parameter.
func unknownToOracle(p *Param) bool {
	return p.Flags&(Extra|Module|ValkeyOnly) != 0 || slices.Contains(later, p.Name)
}

// getKnown is like getMap, but omits the parameters that the oracle lacks.
func getKnown(c *Config, patterns ...string) map[string]string {
	m := getMap(c, patterns...)
	for name := range m {
		if unknownToOracle(Lookup(name)) || strings.EqualFold(name, Lookup(name).Valkey) {
			delete(m, name)
		}
	}
	return m
}

// startOracle starts Redis 8 in a directory of its own with args before "--port 0 --unixsocket s".
func startOracle(t *testing.T, dir string, args ...string) *oracle {
	t.Helper()
	return startServer(t, oracletest.Redis8, dir, args...)
}

// startServer is startOracle for one of the servers that oracletest names.
func startServer(t *testing.T, server, dir string, args ...string) *oracle {
	t.Helper()
	// A socket's path must be short, which t.TempDir does not promise.
	sockDir, err := os.MkdirTemp("", "conf")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(sockDir) })
	sock := filepath.Join(sockDir, "s")
	cmd := exec.Command(oracletest.Need(t, server, "redis-server"), append(args, "--port", "0", "--unixsocket", sock)...)
	cmd.Dir = dir
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	var log strings.Builder
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		log.WriteString(lines.Text() + "\n")
		if strings.Contains(lines.Text(), "eady to accept connections") {
			go func() { // keep the pipe empty
				for lines.Scan() {
				}
			}()
			return &oracle{oracletest.Dial(t, "unix", sock), t, dir}
		}
	}
	t.Fatalf("redis-server %q did not start:\n%s", cmd.Args, log.String())
	return nil
}

// do sends a command and returns the error text of its reply, or "".
func (o *oracle) do(args ...string) string {
	o.t.Helper()
	if reply := o.Do(args...); reply.Kind == '-' {
		return reply.Text
	}
	return ""
}

// get is CONFIG GET.
func (o *oracle) get(patterns ...string) map[string]string {
	o.t.Helper()
	reply := o.Do(append([]string{"config", "get"}, patterns...)...)
	if reply.Kind != '*' {
		o.t.Fatalf("CONFIG GET %q: %s", patterns, reply.Text)
	}
	m := map[string]string{}
	for pair := range slices.Chunk(reply.Elems, 2) {
		m[pair[0].Text] = pair[1].Text
	}
	return withoutOwnDefault(m)
}

// withoutOwnDefault removes from a listing the one parameter whose default is deliberately not that of Redis.
func withoutOwnDefault(listing map[string]string) map[string]string {
	if len(listing) > 1 {
		delete(listing, "repl-diskless-sync-delay")
	}
	return listing
}

// set runs CONFIG SET with alternating names and values.
func (o *oracle) set(namesAndValues ...string) string {
	o.t.Helper()
	return o.do(append([]string{"config", "set"}, namesAndValues...)...)
}

// load is Load of a command line in dir, with a working directory that is not the process's.
func load(t *testing.T, dir string, args ...string) *Config {
	t.Helper()
	c, err := Load(append([]string{"redis-server"}, args...), testHost(dir))
	if err != nil {
		t.Fatalf("Load(%q): %v", args, err)
	}
	return c
}

// testHost has a working directory of its own, which starts as dir.
func testHost(dir string) Host {
	return Host{
		Getwd: func() (string, error) { return dir, nil },
		Chdir: func(to string) error {
			if to == "" {
				return syscall.ENOENT
			}
			if !filepath.IsAbs(to) {
				to = filepath.Join(dir, to)
			}
			d, err := os.Open(filepath.Join(to, "."))
			if err != nil {
				return err
			}
			defer d.Close()
			if _, err := d.Readdirnames(1); err != nil && err != io.EOF {
				return err
			}
			dir = to
			return nil
		},
	}
}

func getMap(c *Config, patterns ...string) map[string]string {
	m := map[string]string{}
	for _, p := range c.Get(patterns...) {
		m[p.Name] = p.Value
	}
	return withoutOwnDefault(m)
}

func setText(c *Config, namesAndValues ...string) string {
	var pairs []Pair
	for i := 0; i < len(namesAndValues); i += 2 {
		pairs = append(pairs, Pair{namesAndValues[i], namesAndValues[i+1]})
	}
	if err := c.Set(pairs, SetOptions{Local: true}); err != nil {
		return err.Error()
	}
	return ""
}
