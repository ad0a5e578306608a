package benchmark

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/testutil/oracletest"
)

func freePort(t *testing.T) string {
	t.Helper()
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return strconv.Itoa(port)
}

// realCluster starts two masters that share the slots, followed by the replicas of the first masters.
func realCluster(t *testing.T, replicas int) (nodes []*oracletest.Server, ports []string) {
	t.Helper()
	var addresses []string
	for range 2 + replicas {
		port := freePort(t)
		nodes = append(nodes, oracletest.Start(t, "--port", port, "--cluster-enabled", "yes",
			"--repl-diskless-sync-delay", "0", "--slowlog-log-slower-than", "0", "--slowlog-max-len", "100000"))
		ports = append(ports, port)
		addresses = append(addresses, "127.0.0.1:"+port)
	}
	oracletest.FormCluster(t, addresses[:2], addresses[2:])
	return nodes, ports
}

var tags = regexp.MustCompile(`\{.{3}\}`)

// TestCluster compares requests and reports with those of Redis's tool on a real cluster, and then moves slots.
func TestCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	nodes, ports := realCluster(t, 0)
	for _, line := range []string{
		"-n 100 -c 4 -P 2 -t set,mset,lrange,ping", "-n 20 -c 4 -q GET key:{tag}", "-n 20 -c 5 --threads 1 -q INCR x{tag}",
		"-n 12 -c 3 --threads 3 -k 0 --csv -t set,get",
	} {
		args := append([]string{"-p", ports[0], "--cluster"}, strings.Fields(line)...)
		all := func() (lines []string) {
			for _, n := range nodes {
				lines = append(lines, slices.DeleteFunc(seen(t, n), func(l string) bool { return strings.HasPrefix(l, "CLUSTER") })...)
			}
			for i, l := range lines { // the number of requests per master depends on which is faster
				lines[i] = tags.ReplaceAllStringFunc(l, func(tag string) string {
					if tag != tagOf(0) && tag != tagOf(8192) {
						t.Errorf("%s: the tag does not map to the first slot of either master", l)
					}
					return slotTag
				})
			}
			slices.Sort(lines)
			return slices.Compact(lines)
		}
		all()
		_, want := real(t, args...)
		wantLines := all()
		for _, portable := range []bool{false, true} {
			status, got, bad := invoke(portable, args...)
			if status != 0 || maskIDs(got) != maskIDs(want) {
				t.Errorf("%s: %d %s\n%s\nwant\n%s", line, status, bad, maskIDs(got), maskIDs(want))
			}
			if lines := all(); !slices.Equal(lines, wantLines) || len(lines) < 3 {
				t.Errorf("%s:\n%q\nwant\n%q", line, lines, wantLines)
			}
		}
	}
	t.Run("moved", func(t *testing.T) { testMoved(t, nodes, ports[0]) })
	refused := 0
	for _, key := range []string{"k", "a"} { // one key per node; the only client connects to one node
		_, _, bad := invoke(false, "-p", ports[0], "--cluster", "-c", "1", "-n", "5", "-q", "GET", key)
		if !strings.HasPrefix(bad, `WARNING: The key "`+key+`" does not contain {tag}: most nodes will refuse it.`+"\n") {
			t.Errorf("a key without a tag: %q", bad)
		}
		if strings.Contains(bad, "MOVED") {
			refused++
		}
	}
	if refused != 1 {
		t.Errorf("a node rejected %d of two keys on different nodes, want 1", refused)
	}
}

// maskIDs is like mask for a report that contains node IDs.
func maskIDs(out string) string {
	return mask(regexp.MustCompile(`[0-9a-f]{40}`).ReplaceAllString(out, "ID"))
}

// testMoved starts a load with a stale slot map.
func testMoved(t *testing.T, nodes []*oracletest.Server, port string) {
	o, err := parseOptions([]string{"-p", port, "--cluster", "-n", "20000", "-c", "4", "--threads", "2", "-P", "2"})
	if err != nil {
		t.Fatal(err)
	}
	for i, portable := range []bool{false, true} {
		var warnings bytes.Buffer
		o.portable = portable
		c, err := o.discover(&warnings)
		if err != nil {
			t.Fatal(err)
		}
		nodes[0].Do("FLUSHALL") // a slot that has keys cannot be given away
		id := nodes[1].Do("CLUSTER", "MYID").Text
		for _, n := range nodes {
			if r := n.Do("CLUSTER", "SETSLOT", strconv.Itoa(i), "NODE", id); r.Text != "OK" {
				t.Fatal(r)
			}
		}
		src := &workload{commands: []command{{args: []string{"INCR", "moved" + fmt.Sprint(i) + ":{tag}"}}}, pipeline: 2}
		r, err := newLoad(o, src, c.nodes, c, o.span).run(nil)
		if err != nil || r.finished != 20000 {
			t.Fatalf("portable %v: %v %v", portable, r, err)
		}
		if want := "WARNING: Cluster slots configuration changed, fetching new one...\n"; warnings.String() != want {
			t.Errorf("portable %v: %q", portable, warnings.String())
		}
		if got := nodes[0].Do("GET", "moved"+fmt.Sprint(i)+":"+tagOf(i+1)); got.Kind != '$' || got.Null {
			t.Errorf("portable %v: got %v, want a key in the node's remaining slot", portable, got)
		}
	}
}

func TestReadSlots(t *testing.T) {
	from := endpoint{host: "h", port: 1}
	good := "*1\r\n*3\r\n:0\r\n:5\r\n*4\r\n$0\r\n\r\n:7\r\n$2\r\nid\r\n*0\r\n"
	v, _ := resp.NewReader(strings.NewReader(good)).Read()
	ranges, err := readSlots(v, from, mastersOnly)
	if err != nil || len(ranges) != 1 || ranges[0] != (slotRange{0, 5, "id", endpoint{host: "h", port: 7}}) {
		t.Errorf("%v %v", ranges, err)
	}
	for _, bad := range []string{"+OK\r\n", "*1\r\n+x\r\n", strings.Replace(good, ":5", ":99999", 1), strings.Replace(good, ":0", ":6", 1)} {
		v, _ := resp.NewReader(strings.NewReader(bad)).Read()
		if _, err := readSlots(v, from, mastersOnly); err == nil {
			t.Errorf("parsing %q succeeded, want an error", bad)
		}
	}
}
