package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/testutil/testclock"
)

// TestMain runs this test binary as a server if its first argument requests that.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "serve" {
		os.Exit(Main(append([]string{"redis-server"}, os.Args[2:]...)))
	}
	os.Exit(m.Run())
}

// outcome is the output and exit status of a finished process.
type outcome struct {
	status         int
	stdout, stderr string
}

// run runs a server that is expected to end by itself.
func run(t *testing.T, args ...string) outcome {
	t.Helper()
	return finish(t, command(t, args...))
}

func command(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	testclock.Real(t)
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(exe, append([]string{"serve"}, args...)...)
	cmd.Dir = t.TempDir()
	return cmd
}

func finish(t *testing.T, cmd *exec.Cmd) outcome {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	killer := time.AfterFunc(time.Minute, func() { cmd.Process.Kill() })
	defer killer.Stop()
	err := cmd.Wait()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		t.Fatal(err)
	}
	return outcome{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

func TestStartsThatAreRefused(t *testing.T) {
	for _, tt := range []struct {
		args []string
		want string // in standard output or standard error
	}{
		{[]string{"/nonexistent/redis.conf"}, "Fatal error, can't open config file '/nonexistent/redis.conf': No such file or directory"},
		{[]string{"--nosuch", "1"}, "Bad directive or wrong number of arguments"},
		{[]string{"--port", "abc"}, "argument couldn't be parsed into an integer"},
		{[]string{"--port", "0"}, "Configured to not listen anywhere, exiting."},
		{[]string{"--rename-command", "nosuch", "x"}, "No such command in rename-command"},
		{[]string{"--user", "someone", "+nosuch"}, "Error loading ACL rule '+nosuch' for the user named 'someone': Unknown command or category name in ACL"},
		{[]string{"--user", "someone", "foo"}, "Error in user declaration 'foo': Syntax error"},
		{[]string{"--sentinel"}, "Sentinel needs config file on disk to save state. Exiting..."},
		{[]string{"--port", "0", "--unixsocket", "/nonexistent/s"}, "Failed opening Unix socket: bind: No such file or directory"},
	} {
		got := run(t, tt.args...)
		if got.status != 1 || !strings.Contains(got.stdout+got.stderr, tt.want) {
			t.Errorf("%q: status %d, output %s%s; want status 1 and %q", tt.args, got.status, got.stdout, got.stderr, tt.want)
		}
	}
}

func TestInfoOptions(t *testing.T) {
	if got := run(t, "--version"); got.status != 0 || !strings.HasPrefix(got.stdout, "Redis server v="+config.RedisVersion+" ") {
		t.Errorf("--version: %+v", got)
	}
	for _, args := range [][]string{{"--help"}, {"--local-group", "--help"}} {
		got := run(t, args...)
		if got.status != 0 || !strings.Contains(got.stdout, "Vermilion") || !strings.Contains(got.stdout, "--raft-group") {
			t.Errorf("%q: %+v", args, got)
		}
	}
}

// On a shutdown signal, the server logs it, removes its files and exits with status 0.
func TestSignalEnds(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no signals between processes")
	}
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		dir := t.TempDir()
		log, pid, sock := filepath.Join(dir, "log"), filepath.Join(dir, "pid"), filepath.Join(dir, "s")
		cmd := serve(t, log, "--port", "0", "--unixsocket", sock, "--pidfile", pid)
		if _, err := os.Stat(pid); err != nil {
			t.Error(err)
		}
		if err := cmd.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
		err := cmd.Wait()
		b, _ := os.ReadFile(log)
		text := string(b)
		if err != nil {
			t.Errorf("%v: %v", sig, err)
		}
		for _, want := range []string{"scheduling shutdown...", "User requested shutdown...", "ready to exit, bye bye..."} {
			if !strings.Contains(text, want) {
				t.Errorf("%v: no %q in the log: %s", sig, want, text)
			}
		}
		for _, gone := range []string{pid, sock} {
			if _, err := os.Stat(gone); err == nil {
				t.Errorf("%v: %s was not removed", sig, gone)
			}
		}
	}
}

// On a crash signal, the server writes a crash report and exits.
func TestCrashSignalIsReported(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no signals between processes")
	}
	for _, sig := range []syscall.Signal{syscall.SIGABRT, syscall.SIGSEGV} {
		for _, report := range []bool{true, false} {
			dir := t.TempDir()
			log := filepath.Join(dir, "log")
			crashLog := map[bool]string{true: "yes", false: "no"}[report]
			cmd := serve(t, log, "--port", "0", "--unixsocket", filepath.Join(dir, "s"), "--crash-log-enabled", crashLog)
			if err := cmd.Process.Signal(sig); err != nil {
				t.Fatal(err)
			}
			var exit *exec.ExitError
			if err := cmd.Wait(); !errors.As(err, &exit) || exit.ExitCode() != 1 {
				t.Errorf("%v: %v, want status 1", sig, err)
			}
			b, _ := os.ReadFile(log)
			for _, part := range []string{"=== REDIS BUG REPORT START", fmt.Sprintf("crashed by signal: %d,", int(sig)),
				"------ STACK TRACE ------", "goroutine ", "redis_version:" + config.RedisVersion, "# Memory", "------ CLIENT LIST OUTPUT ------",
				"------ CONFIG DEBUG OUTPUT ------", "=== REDIS BUG REPORT END"} {
				if strings.Contains(string(b), part) != report {
					t.Errorf("%v, crash-log-enabled %s: %q is there: %v", sig, crashLog, part, !report)
				}
			}
		}
	}
}

// On SIGALRM, the server logs stack traces and keeps running.
func TestAlarmSignal(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no signals between processes")
	}
	dir := t.TempDir()
	log := filepath.Join(dir, "log")
	cmd := serve(t, log, "--port", "0", "--unixsocket", filepath.Join(dir, "s"))
	if err := cmd.Process.Signal(syscall.SIGALRM); err != nil {
		t.Fatal(err)
	}
	for text := ""; !strings.Contains(text, "--------\n\n"); time.Sleep(time.Millisecond) {
		b, _ := os.ReadFile(log)
		text = string(b)
	}
	if b, _ := os.ReadFile(log); !strings.Contains(string(b), "\nReceived SIGALRM\ngoroutine ") {
		t.Errorf("log: %s", b)
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("after SIGTERM: %v", err)
	}
}

// serve starts a server that logs to a file and waits until it is ready.
func serve(t *testing.T, log string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := command(t, append(args, "--logfile", log)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	killer := time.AfterFunc(time.Minute, func() { cmd.Process.Kill() })
	t.Cleanup(func() { killer.Stop() })
	for text := ""; !strings.Contains(text, "ready to accept connections at"); {
		b, _ := os.ReadFile(log)
		text = string(b)
		if err := cmd.Process.Signal(syscall.Signal(0)); err != nil {
			t.Fatalf("the server exited early: %s", text)
		}
		runtime.Gosched()
	}
	return cmd
}

// The name and our version are added in a way that leaves Redis's fields in their places.
func TestOutputNamesVermilion(t *testing.T) {
	if got := strings.Fields(run(t, "--version").stdout); len(got) != 9 || got[7] != "server=Vermilion" {
		t.Errorf("--version prints %q", got)
	}
	if log := run(t, "--port", "0").stdout; !strings.Contains(log, "* This is Vermilion ") {
		t.Errorf("the log does not name Vermilion:\n%s", log)
	}
}

func TestLoadmoduleThatIsRefused(t *testing.T) {
	for options, want := range map[string]string{
		"--loadmodule /lib/rejson.so --loadmodule redisearch.so --loadmodule other.so": "Can't load module from other.so",
		"--loadmodule redistimeseries.so RETENTION_POLICY 5 KEEP 1":                    "has no argument 'KEEP': remove it",
		"--loadmodule redistimeseries.so RETENTION_POLICY soon":                        "the parameter ts-retention-policy",
		"--loadmodule redisearch.so NOGC TIMEOUT":                                      "the parameter search-timeout",
		"--loadmodule libvalkey_ldap.so --ldap.servers ldap://directory":               "LDAP is not supported",
	} {
		got := run(t, strings.Fields("--port 0 --unixsocket s "+options)...)
		if got.status != 1 || !strings.Contains(got.stdout+got.stderr, want) {
			t.Errorf("%s: got %+v, want a refusal with %q", options, got, want)
		}
	}
}

func TestLoadmoduleOfBundledModules(t *testing.T) {
	s := newSite(t,
		"loadmodule /m/rediscompat.so", "loadmodule /m/rejson.so", "loadmodule /m/redisgears.so v8-plugin-path /m/v8.so",
		"loadmodule /m/redisearch.so NOGC MAXSEARCHRESULTS 777 MAXAGGREGATERESULTS -1 _NUMERIC_COMPRESS true NO_MEM_POOLS",
		"loadmodule /m/redisgraph.so", "loadmodule /m/librejson.so",
		"loadmodule /m/redistimeseries.so RETENTION_POLICY 555", "loadmodule /m/redisbloom.so INITIAL_SIZE 333 CF_MAX_EXPANSIONS 44",
		"loadmodule /m/libjson.so", "loadmodule /m/libsearch.so", "loadmodule /m/libvalkey_bloom.so",
		"loadmodule /m/libvalkey_ldap.so")
	for range 2 { // the rewrite replaces the lines with parameters
		s.session(nil, "CONFIG GET search-max-search-results | $777", "CONFIG GET ts-retention-policy | $555",
			"CONFIG GET search-no-gc | $yes", "CONFIG GET search-_numeric-compress | $yes",
			"CONFIG GET bf-initial-size | $333", "CONFIG GET cf-max-expansions | $44", "CONFIG REWRITE | OK")
	}
}
