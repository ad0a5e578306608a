package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"

	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// A position is a place in a replication stream.
type position struct {
	id     string
	offset int64
}

func (p position) String() string { return fmt.Sprint(p.id, ":", p.offset) }

func (p *position) UnmarshalText(text []byte) (err error) {
	id, offset, _ := strings.Cut(string(text), ":")
	p.id = id
	p.offset, err = strconv.ParseInt(offset, 10, 64)
	return err
}

// positionIn returns the position in a reply to INFO.
func positionIn(info oracle.Reply) position {
	field := func(name string) string {
		_, rest, _ := strings.Cut(string(info.Text), "\n"+name+":")
		value, _, _ := strings.Cut(rest, "\r")
		return value
	}
	offset, _ := strconv.ParseInt(field("master_repl_offset"), 10, 64)
	return position{field("master_replid"), offset}
}

func positionOf(t *testing.T, c *oracle.Client) position {
	t.Helper()
	return positionIn(c.Must(t, "INFO", "replication"))
}

// A repository is what redis-backup needs to write and read one.
type repository struct {
	t *testing.T
	// writeTo and readFrom name the same repository. Only the first is affected by setBroken.
	writeTo, readFrom string
	writeEnv, readEnv []string
	setBroken         func(broken bool)
	dir               string // holds the objects as files

	recipient, identity string // a public key and the file of its private key, if the repository is encrypted

	beforeServer func() // see tooltest.Command
}

// inDirectory returns an empty repository in a directory.
func inDirectory(t *testing.T) *repository {
	root := t.TempDir()
	r := &repository{t: t, writeTo: filepath.Join(root, "link"), dir: filepath.Join(root, "repository")}
	r.readFrom = r.dir
	check(t, os.Mkdir(r.dir, 0o700))
	r.setBroken = func(broken bool) { // permissions would not stop root
		target := r.dir
		if broken {
			target = os.DevNull
		}
		check(t, os.Symlink(target, r.writeTo+".new"))
		check(t, os.Rename(r.writeTo+".new", r.writeTo))
	}
	r.setBroken(false)
	return r
}

// newKeys returns a public key and the file of its private key.
func newKeys(t *testing.T) (recipient, identity string) {
	//nolint:staticcheck // most users have this kind of key
	key, err := age.GenerateX25519Identity()
	check(t, err)
	return key.Recipient().String(), fileWith(t, key.String())
}

func (r *repository) encrypted() *repository {
	r.recipient, r.identity = newKeys(r.t)
	return r
}

func fileWith(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A program is a redis-backup run that can be restarted.
type program struct {
	*repository
	args    []string
	options []string // those that an operator could forget
	spool   string
	output  tooltest.Output
	tool    *tooltest.Tool // nil unless running
}

// follow starts a program that backs up source. It is killed at the end of the test.
func (r *repository) follow(source string, flags ...string) *program {
	p := &program{repository: r, spool: r.t.TempDir()}
	p.args, p.options = []string{"run", source, r.writeTo, "--spool", p.spool}, slices.Clone(flags)
	if r.recipient != "" {
		p.options = append(p.options, "--recipient", r.recipient)
	}
	r.t.Cleanup(func() {
		if log := p.log(); r.t.Failed() {
			r.t.Logf("redis-backup %q:\n%s", p.args, log[max(0, len(log)-6000):])
		}
	})
	p.start()
	return p
}

// start starts the program unless it is running. The flags override those of follow.
func (p *program) start(flags ...string) {
	if p.tool != nil {
		return
	}
	p.tool = tooltest.Command{
		Program: "redis-backup", Args: slices.Concat(p.args, p.options, flags), Env: p.writeEnv,
		Stdout: &p.output, Stderr: &p.output,
	}.Start(p.t)
	p.t.Cleanup(p.kill)
}

func (p *program) log() string { return p.output.String() }

// kill ends the program with SIGKILL, if it is running. It must not have exited on its own.
func (p *program) kill() {
	if p.tool == nil {
		return
	}
	if status := p.tool.Kill(); status != tooltest.Killed {
		p.t.Errorf("redis-backup run has exited with code %d", status)
	}
	p.tool = nil
}

// stop ends the program with SIGTERM, and expects a clean exit.
func (p *program) stop() {
	p.t.Helper()
	tool := p.tool
	p.tool = nil
	tool.Signal(syscall.SIGTERM)
	check(p.t, statusError(tool.Wait(time.Minute)))
}

// statusError returns nil for the exit status of a success.
func statusError(status int) error {
	if status == 0 {
		return nil
	}
	return fmt.Errorf("exit status %d", status)
}

// run runs a program that must exit by itself, and returns all of its output.
func run(t *testing.T, c tooltest.Command) ([]byte, error) {
	var out tooltest.Output
	c.Stdout, c.Stderr = &out, &out
	err := statusError(c.Start(t).Wait(time.Minute))
	return []byte(out.String()), err
}

// A refusal is an orderly failure of a subcommand: exit code 1, with a message.
type refusal string

func (r refusal) Error() string { return string(r) }

func isRefusal(err error) bool {
	_, ok := errors.AsType[refusal](err)
	return ok
}

// do runs a subcommand that reads the repository, and returns its standard output.
func (r *repository) do(subcommand string, flags ...string) ([]byte, error) {
	args := append([]string{subcommand, r.readFrom}, flags...)
	if r.identity != "" && slices.Contains([]string{"log", "restore", "verify"}, subcommand) {
		args = append(args, "--identity", r.identity)
	}
	if slices.Contains([]string{"diff", "restore", "verify"}, subcommand) && !slices.Contains(flags, "--server") {
		args = append(args, "--server", tooltest.Ours(r.t).Path)
	}
	var stdout, stderr tooltest.Output
	status := tooltest.Command{
		Program: "redis-backup", Args: args, Env: r.readEnv, Stdout: &stdout, Stderr: &stderr,
		BeforeServer: r.beforeServer,
	}.Start(r.t).Wait(3 * time.Minute)
	out := []byte(stdout.String())
	switch {
	case status == 0:
		return out, nil
	case status == 1 && stderr.String() != "":
		return out, refusal(stderr.String())
	}
	return out, fmt.Errorf("redis-backup %q: %w\n%s", args, statusError(status), &stderr)
}

func (r *repository) must(subcommand string, flags ...string) []byte {
	r.t.Helper()
	out, err := r.do(subcommand, flags...)
	if err != nil {
		r.t.Fatalf("%s %q: %v\n%s", subcommand, flags, err, out)
	}
	return out
}

// A timeRange is a range or a gap in the output of list.
type timeRange struct {
	From, To    time.Time
	First, Last position
	Bases       int
}

type listing struct {
	Ranges, Gaps, Refused []timeRange
	Undecided             []string
}

// offers reports whether the listing promises that a time can be restored.
func (l listing) offers(at time.Time) bool {
	has := func(r timeRange) bool { return !at.Before(r.From) && !at.After(r.To) }
	return slices.ContainsFunc(l.Ranges, has) && !slices.ContainsFunc(slices.Concat(l.Gaps, l.Refused), has)
}

// list returns nothing if redis-backup refuses, as it does before the repository exists.
func (r *repository) list() (l listing) {
	r.t.Helper()
	out, err := r.do("list", "--json")
	if !isRefusal(err) {
		check(r.t, err)
		decode(r.t, out, &l)
	}
	return l
}

// await waits until the listing satisfies cond.
func (r *repository) await(description string, cond func(listing) bool) {
	r.t.Helper()
	var l listing
	done := false
	defer func() {
		if !done {
			r.t.Logf("the last listing: %+v", l)
		}
	}()
	tooltest.Eventually(r.t, description, func() bool {
		l = r.list()
		if cond(l) {
			return true
		}
		time.Sleep(200 * time.Millisecond) // each poll runs the program
		return false
	})
	done = true
}

// awaitBase waits until each of n shards has something to restore.
func (r *repository) awaitBase(n int) {
	r.t.Helper()
	r.await("the first base", func(l listing) bool { return len(l.Ranges) >= n })
}

// awaitStored waits until a range ends at or after p.
func (r *repository) awaitStored(p position) {
	r.t.Helper()
	r.await(fmt.Sprint("that ", p, " is stored"), func(l listing) bool {
		return slices.ContainsFunc(l.Ranges, func(r timeRange) bool {
			return r.Last.id == p.id && r.Last.offset >= p.offset
		})
	})
}

func timeFlag(at time.Time) []string { return []string{"--time", at.UTC().Format(time.RFC3339Nano)} }

// A viewer is a server that receives restores.
type viewer struct {
	*tooltest.Server
	c *oracle.Client
}

// newViewer starts a viewer. It does not save, because that could replace a file that load is about to read.
func newViewer(t *testing.T, bin oracle.Binary) *viewer {
	s := serve(t, bin, "--save", "")
	return &viewer{s, s.Client(t)}
}

// restore replaces the viewer's data with a restore: Vermilion loads a file, and other servers are the target. A
// restore that fails must leave nothing behind.
func (v *viewer) restore(r *repository, flags ...string) error {
	t := r.t
	t.Helper()
	flags = append(slices.Clone(flags), "--allow-empty")
	if v.Name != "ours" {
		v.c.Must(t, "FLUSHALL")
		v.c.Must(t, "FUNCTION", "FLUSH")
		_, err := r.do("restore", append(flags, "--target", v.Addr)...)
		if err != nil && strings.Contains(string(v.c.Must(t, "INFO", "keyspace").Text), "keys=") {
			t.Errorf("a restore has written keys, and then failed: %v", err)
		}
		return err
	}
	dir := t.TempDir()
	path := filepath.Join(dir, "dump.rdb")
	defer os.Remove(path)
	if _, err := r.do("restore", append(flags, "--output", path)...); err != nil {
		if left, _ := os.ReadDir(dir); len(left) != 0 {
			t.Errorf("a restore has left %v behind, and failed: %v", left, err)
		}
		return err
	}
	file, err := os.ReadFile(path)
	check(t, err)
	v.load(t, file)
	return nil
}

// load replaces the viewer's data with an RDB file. It fails if the file has a key twice.
func (v *viewer) load(t *testing.T, file []byte) {
	t.Helper()
	v.WriteFile("dump.rdb", file)
	v.c.Must(t, "DEBUG", "RELOAD", "NOSAVE")
}

// sourceArgs are the options of all servers that are backed up.
var sourceArgs = []string{"--repl-diskless-sync-delay", "0", "--repl-backlog-size", "32mb"}

func serve(t *testing.T, bin oracle.Binary, args ...string) *tooltest.Server {
	t.Helper()
	return tooltest.Start(t, bin, slices.Concat(sourceArgs, args)...)
}

// pipeline sends the commands at once, and returns the last reply. Error replies are not errors.
func pipeline(c *oracle.Client, commands ...[]string) (last oracle.Reply, err error) {
	var request []byte
	for _, argv := range commands {
		request = oracle.AppendCommand(request, argv...)
	}
	err = c.Write(request)
	for i := 0; i < len(commands) && err == nil; i++ {
		last, err = c.Read()
	}
	return last, err
}

func inTransaction(commands ...[]string) [][]string {
	return slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
}
