package benchmark

import (
	"bytes"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/testutil/oracletest"
)

func TestParseSequence(t *testing.T) {
	for line, want := range map[string]string{
		"GET a":                     "[GET a]",
		"SET a b ; GET a":           "[SET a b] [GET a]",
		"; SET a b ; ; 2 GET a ;":   "[SET a b] [GET a] [GET a]",
		"2 PING ; ECHO 3":           "[PING] [PING] [ECHO 3]",
		";":                         "no command given",
		"5":                         "a number up to",
		"PING ; 5":                  "a number up to",
		"5x PING":                   "a number up to",
		"99999 PING ; 2 PING":       "a number up to",
		"99999999999999999999 PING": "a number up to",
		"0 PING":                    "[0 PING]",
	} {
		c, err := parseSequence(strings.Fields(line))
		got := strings.Trim(fmt.Sprint(c.lines()), "[]")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, strings.Trim(want, "[]")) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

// TestSequencesAgainstValkey compares the requests that a server receives from our tool and from valkey-benchmark.
func TestSequencesAgainstValkey(t *testing.T) {
	program := oracletest.Need(t, oracletest.Valkey9, "redis-benchmark")
	s, socket := watched(t)
	for _, line := range []string{
		"-n 6 -c 1 SET a b ; 2 GET a",
		"-n 20 -c 2 -P 2 -r 1 SET k:__rand_1st__ x ; GET k:__rand_1st__:__rand_int__ ; PING",
		"-n 6 -c 1 -d 20 MULTI ; SET k __data__ ; EXEC",
		"-n 4 -c 1 -d 5 SET key {\"text\":\"__data__\"}",
	} {
		args := append([]string{"-q", "-s", socket}, strings.Fields(line)...)
		seen(t, s)
		if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		want := seen(t, s)
		for _, portable := range []bool{false, true} {
			status, _, bad := invoke(portable, args...)
			if got := seen(t, s); status != 0 || len(got) < 4 || !slices.Equal(got, want) {
				t.Errorf("%s (portable %v): %d %s\n%q\nwant\n%q", line, portable, status, bad, got, want)
			}
		}
	}
}

// TestSequenceSharesPlaceholders checks that a placeholder keeps its value within a sequence and changes in the next.
func TestSequenceSharesPlaceholders(t *testing.T) {
	for _, mixed := range []bool{false, true} {
		src := &workload{
			commands: []command{{args: []string{"SET", "__rand_1st__", "__data__"}, rest: [][]string{{"GET", "__rand_1st__"}}}},
			pipeline: 50, random: true, keys: distribution{}.withSpace(1e9), data: []byte("x"), dataMin: 1, mixed: mixed,
		}
		lines, before := requests(t, src.newGenerator("").next(seeded())), ""
		if len(lines) != src.batch() || len(lines) != 100 {
			t.Fatalf("%d requests", len(lines))
		}
		for i := 0; i < len(lines); i += 2 {
			if set, get := lines[i], lines[i+1]; set[1] != get[1] || set[1] == before || set[2] != "x" {
				t.Errorf("mixed %v: %q, then %q", mixed, set, get)
			}
			before = lines[i][1]
		}
	}
}

var blockedClient = regexp.MustCompile(`(?m)^id=(\d+) .* flags=\w*b`)

// unblockClients waits until n clients are blocked on three nodes, unblocks them, and reports which nodes had any.
func unblockClients(t *testing.T, nodes []*oracletest.Server, n int) (had [3]bool) {
	t.Helper()
	blocked := func(i int) [][]string {
		return blockedClient.FindAllStringSubmatch(nodes[i].Do("CLIENT", "LIST").Text, -1)
	}
	oracletest.Eventually(t, "all clients are blocked", func() bool {
		return len(blocked(0))+len(blocked(1))+len(blocked(2)) == n
	})
	for i, node := range nodes {
		for _, match := range blocked(i) {
			node.Do("CLIENT", "UNBLOCK", match[1])
			had[i] = true
		}
	}
	return had
}

// TestReadFromReplicas uses a cluster of two masters, one of which has a replica.
func TestReadFromReplicas(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	nodes, ports := realCluster(t, 1)
	nodes[0].Do("SET", "b", "CLUSTER SLOTS omits a replica whose offset is 0")
	oracletest.Eventually(t, "the second master lists the replica", func() bool {
		return len(nodes[1].Do("CLUSTER", "SLOTS").Elems[0].Elems) == 4
	})
	for _, c := range []struct {
		which, report string
		asked         [3]bool // the masters and the replica
	}{
		{"no", "cluster mode: yes (2 masters)", [3]bool{true, true, false}},
		{"yes", "cluster mode: yes (1 replicas)", [3]bool{false, false, true}},
		{"all", "cluster mode: yes (3 nodes)", [3]bool{true, true, true}},
	} {
		for _, portable := range []bool{false, true} {
			var status int
			var out, bad string
			// The requests block, so that no client can take those of a slower one.
			const clients = 6
			var running sync.WaitGroup
			running.Go(func() {
				status, out, bad = invoke(portable, "-p", ports[1], "--cluster", "--rfr", c.which,
					"-c", fmt.Sprint(clients), "-n", fmt.Sprint(clients),
					"XREAD", "BLOCK", "0", "STREAMS", "k{tag}", "$")
			})
			asked := unblockClients(t, nodes, clients)
			running.Wait()
			if status != 0 || asked != c.asked || !bytes.Contains([]byte(out), []byte(c.report)) {
				t.Errorf("--rfr %s (portable %v): nodes that got requests: %v; status %d, %s\n%s", c.which, portable, asked, status, bad, out)
			}
		}
	}
	for line, want := range map[string]string{
		"--cluster --rfr yes GET a{tag} ; incr b{tag}": "--rfr sends to replicas, which reject writes such as INCR: " +
			"use a read-only command, or select read-only tests with -t",
		"--rfr yes PING": "--rfr needs --cluster", "--cluster --rfr maybe PING": `Invalid value "maybe" of --rfr: expected no, yes or all`,
	} {
		if status, _, bad := invoke(false, strings.Fields(line)...); status != 1 || bad != want {
			t.Errorf("%s: %d %q", line, status, bad)
		}
	}
}
