package interop

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// TestRedisCLI feeds the sessions in testdata to redis-cli, for both servers and each output format.
func TestRedisCLI(t *testing.T) {
	cli := oracletest.Program(t, "redis-cli")
	files, err := filepath.Glob("testdata/*.cli")
	if err != nil || len(files) == 0 {
		t.Fatalf("no sessions: %v", err)
	}
	for _, file := range files {
		session, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, kind := range []struct {
			name string
			args []string
			env  string
		}{
			{"raw", nil, ""}, {"terminal", []string{"--no-raw"}, ""}, {"csv", []string{"--csv"}, ""}, {"json", []string{"--json"}, ""},
			{"resp3", []string{"-3", "--no-raw"}, ""}, {"quoted", []string{"--quoted-json"}, ""}, {"prompt", nil, "FAKETTY=1"},
		} {
			t.Run(strings.TrimSuffix(filepath.Base(file), ".cli")+"/"+kind.name, func(t *testing.T) {
				var out [2][]byte
				for i, bin := range []oracle.Binary{oracle.Ours(t), oracle.Real(t)} {
					s := oracle.Start(t, bin, oracle.Options{})
					cmd := exec.Command(cli, append([]string{"-s", s.Addr}, kind.args...)...)
					cmd.Stdin = bytes.NewReader(session)
					cmd.Env = append(os.Environ(), "TERM=dumb", kind.env)
					text, err := cmd.CombinedOutput()
					if err != nil {
						t.Errorf("%s: %v\n%s", bin.Name, err, text)
					}
					out[i] = bytes.ReplaceAll(text, []byte(s.Addr), []byte("SOCKET"))
				}
				if !bytes.Equal(out[0], out[1]) {
					t.Errorf("ours:\n%s\nreal:\n%s", out[0], out[1])
				}
				if len(out[1]) < 100 {
					t.Errorf("the session printed only %q", out[1])
				}
			})
		}
	}
}

// TestRedisCLIModes runs the special, non-interactive modes of redis-cli.
func TestRedisCLIModes(t *testing.T) {
	cli := oracletest.Program(t, "redis-cli")
	onBoth(t, func(t *testing.T, s *oracle.Server) {
		ask := func(stdin string, args ...string) string {
			t.Helper()
			cmd := exec.Command(cli, append([]string{"-p", port(t, s)}, args...)...)
			cmd.Stdin = strings.NewReader(stdin)
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Errorf("redis-cli %q: %v\n%s", args, err, out)
			}
			return string(out)
		}
		var mass []byte
		for i := range 10_000 {
			mass = oracle.AppendCommand(mass, "SET", fmt.Sprint("mass:", i), fmt.Sprint(i))
		}
		if out := ask(string(mass), "--pipe"); !strings.Contains(out, "errors: 0, replies: 10000") {
			t.Errorf("--pipe: %s", out)
		}
		if out := ask("", "--scan", "--pattern", "mass:999*"); len(strings.Fields(out)) != 11 {
			t.Errorf("--scan finds %q", out)
		}
		if out := ask("value from stdin", "-x", "SET", "x"); out != "OK\n" {
			t.Errorf("-x: %q", out)
		}
		if out := ask("", "-r", "3", "INCR", "n"); out != "1\n2\n3\n" {
			t.Errorf("-r: %q", out)
		}
		if out := ask("", "-n", "3", "DBSIZE"); out != "0\n" {
			t.Errorf("-n: %q", out)
		}
	})
}

// TestRedisBenchmark runs redis-benchmark with common options, and expects no errors and no broken connections.
func TestRedisBenchmark(t *testing.T) {
	bench := oracletest.Program(t, "redis-benchmark")
	n := strconv.Itoa(max(3000, campaign.Size(t, 15_000)))
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, Args: []string{"--maxclients", "2000", "--tcp-backlog", "1024"}})
	var runs [][]string
	for _, pipeline := range []string{"1", "16", "64"} {
		for _, conns := range []string{"50", "200", "1000"} {
			runs = append(runs, []string{"-P", pipeline, "-c", conns})
		}
	}
	runs = append(runs, []string{"-3"}, []string{"-3", "-P", "16"}, []string{"--threads", "2", "-P", "16"},
		[]string{"--threads", "2", "-c", "200"}, []string{"-k", "0", "-n", "1000"}, []string{"-d", "20000", "-c", "20"})
	for _, args := range runs {
		args = append([]string{"-p", port(t, s), "-t", "ping,set,get,incr,hset,mset", "-n", n, "-r", "1000", "-q"}, args...)
		t.Run(strings.Join(args[9:], " "), func(t *testing.T) {
			out, err := exec.Command(bench, args...).CombinedOutput()
			if err != nil || bytes.Contains(bytes.ToLower(out), []byte("error")) {
				t.Errorf("%v\n%s", err, out)
			}
			if got := bytes.Count(out, []byte("requests per second")); got < 7 {
				t.Errorf("%d results of 7:\n%s", got, out)
			}
		})
	}
	s.Client(t).Must(t, "PING")
}
