package benchmark

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	hdr "github.com/HdrHistogram/hdrhistogram-go"
	"github.com/google/go-cmp/cmp"

	"vermilion/internal/testutil/oracletest"
)

// real runs Redis's redis-benchmark and removes the progress lines, which it prints even without a terminal.
func real(t *testing.T, args ...string) (status int, out string) {
	t.Helper()
	path := oracletest.Program(t, "redis-benchmark")
	var stdout bytes.Buffer
	cmd := exec.Command(path, args...)
	cmd.Stdout = &stdout
	if err := cmd.Run(); err != nil {
		if cmd.ProcessState == nil {
			t.Fatal(err)
		}
	}
	lines := strings.Split(stdout.String(), "\n")
	for i, l := range lines {
		lines[i] = l[strings.LastIndexByte(l, '\r')+1:]
	}
	return cmd.ProcessState.ExitCode(), strings.Join(lines, "\n")
}

func socketOf(s *oracletest.Server) string { return s.Do("CONFIG", "GET", "unixsocket").Elems[1].Text }

// watched starts a server that records every command in its slow log.
func watched(t *testing.T) (s *oracletest.Server, socket string) {
	s = oracletest.Start(t, "--slowlog-log-slower-than", "0", "--slowlog-max-len", "100000", "--enable-debug-command", "yes")
	return s, socketOf(s)
}

// seen returns the command lines since the last call, sorted, and empties the server.
func seen(t *testing.T, s *oracletest.Server) (lines []string) {
	t.Helper()
	for _, e := range s.Do("SLOWLOG", "GET", "-1").Elems {
		var words []string
		for _, w := range e.Elems[3].Elems {
			words = append(words, w.Text)
		}
		lines = append(lines, strings.Join(words, " "))
	}
	slices.Sort(lines)
	s.Do("FLUSHALL")
	s.Do("SLOWLOG", "RESET")
	return slices.DeleteFunc(lines, func(l string) bool {
		return strings.HasPrefix(l, "SLOWLOG") || l == "FLUSHALL" || strings.HasSuffix(l, "unixsocket")
	})
}

// calls returns the calls per command since the last reset.
func calls(s *oracletest.Server) string {
	re := regexp.MustCompile(`cmdstat_([^:]+):calls=(\d+)`)
	var list []string
	for _, m := range re.FindAllStringSubmatch(s.Do("INFO", "commandstats").Text, -1) {
		if m[1] != "config|resetstat" && m[1] != "slowlog|get" {
			list = append(list, m[1]+"="+m[2])
		}
	}
	slices.Sort(list)
	s.Do("CONFIG", "RESETSTAT")
	return strings.Join(list, " ")
}

var prefixCalls = regexp.MustCompile(`(hello|client\|tracking|select)=\d+`)

// withoutPrefixes keeps one copy of each connection setup command. Their number varies in both programs, because a
// connection that gets no batch sends nothing.
func withoutPrefixes(lines []string, calls string) ([]string, string) {
	lines = slices.CompactFunc(lines, func(a, b string) bool {
		name, _, _ := strings.Cut(a, " ")
		return a == b && (name == "HELLO" || name == "CLIENT" || name == "SELECT")
	})
	return lines, prefixCalls.ReplaceAllString(calls, "$1")
}

// invocations are run with both programs against a real server.
var invocations = []string{
	"-n 7 -c 1",
	"-n 100 -c 10 -q",
	"-n 50 -c 3 -P 5 -q -t set,get,incr",
	"-n 20 -c 2 -d 100 -q -t set,hset,mset",
	"-n 20 -c 2 -t lrange,lpop --csv",
	"-n 20 -c 2 -t ping,zpopmin,spop,sadd,zadd --csv --precision 2",
	"-n 20 -c 2 -r 1 -t set,zadd,sadd",
	"-n 12 -c 4 --threads 2 -t get,set",
	"-n 10 -c 2 -k 0 -q -t get",
	"-n 10 -c 2 --dbnum 3 -q -t set",
	"-n 10 -c 2 -3 --enable-tracking -q -t set,get",
	"-n 10 -c 1 -q INCRBYFLOAT mykey 10.0",
	"-n 10 -c 1 LPUSH list __rand_int__ {tag} __data__",
	"-n 10 -c 1 -r 0 SET k:__rand_int__ v",
	"-n 10 -c 1 -e -q -l -t foo DEBUG SLEEP 0 0 0",
	"-n 5 -c 1 -q NOSUCH x",
	"-n 5 -c 1 -q GET",
}

// TestSameRequests compares the requests that the server receives from both programs, and its command statistics.
func TestSameRequests(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	s, socket := watched(t)
	for _, line := range invocations {
		args := append([]string{"-s", socket}, strings.Fields(line)...)
		seen(t, s)
		calls(s)
		wantStatus, _ := real(t, args...)
		wantLines, wantCalls := seen(t, s), calls(s)
		if wantStatus == 0 && len(wantLines) < 5 {
			t.Fatalf("%s: only %d requests were seen", line, len(wantLines))
		}
		for _, portable := range []bool{false, true} {
			status, _, bad := invoke(portable, args...)
			lines, n := seen(t, s), calls(s)
			if status != wantStatus {
				t.Errorf("%s: status %d, want %d: %s", line, status, wantStatus, bad)
			}
			if wantStatus != 0 { // the number of requests in flight at the first error varies
				lines, n = slices.Compact(lines), ""
				wantLines, wantCalls = slices.Compact(wantLines), ""
			}
			lines, n = withoutPrefixes(lines, n)
			wantLines, wantCalls = withoutPrefixes(wantLines, wantCalls)
			if !slices.Equal(lines, wantLines) || n != wantCalls {
				t.Errorf("%s (portable %v):\n%s\n%q\nwant\n%s\n%q", line, portable, n, lines, wantCalls, wantLines)
			}
		}
	}
}

var (
	rowLines = regexp.MustCompile(`(?m)(^\d+\.\d{3}% <= \d+\.\d{3} milliseconds \(cumulative count \d+\)\n)+`)
	numbers  = regexp.MustCompile(` *\d+(\.\d+)?`)
)

// mask replaces the parts that vary between runs: numbers, and the number of lines in a distribution. It preserves
// column widths.
func mask(out string) string {
	out = strings.ReplaceAll(out, "inf requests", "0.00 requests") // Redis's clock is too coarse for short runs
	out = strings.ReplaceAll(out, `"inf"`, `"0.00"`)
	lines := strings.Split(rowLines.ReplaceAllString(out, "ROWS\n"), "\n")
	for i, l := range lines {
		width := ""
		if strings.HasPrefix(l, "     ") {
			width = fmt.Sprint(" width ", len(l))
		}
		decimals := func(n string) string {
			_, fraction, _ := strings.Cut(n, ".")
			return " #" + strings.Repeat("d", len(fraction))
		}
		lines[i] = numbers.ReplaceAllStringFunc(l, decimals) + width
	}
	return strings.Join(lines, "\n")
}

func TestSameLayout(t *testing.T) {
	s, socket := watched(t)
	for _, line := range invocations {
		args := append([]string{"-s", socket}, strings.Fields(line)...)
		status, want := real(t, args...)
		s.Do("FLUSHALL")
		_, got, _ := invoke(false, args...)
		if d := cmp.Diff(mask(want), mask(got)); status == 0 && d != "" {
			t.Errorf("%s:\n%s", line, d)
		}
	}
	s.Do("CONFIG", "SET", "save", "3600 1")
	args := []string{"-s", socket, "-n", "10", "-c", "2", "-t", "get"}
	_, want := real(t, args...)
	_, got, _ := invoke(false, args...)
	if mask(got) != mask(want) || !strings.Contains(got, "\"save\": 3600 1\n") {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}

var valueRow = regexp.MustCompile(`(?m)^[\d.]+% <= (\d+)\.(\d{3}) milliseconds \(cumulative count (\d+)\)$`)

// TestSameDistribution extracts the four latencies from a report of Redis's tool, records them in a histogram, and
// checks that our report is identical.
func TestSameDistribution(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	_, socket := watched(t)
	for _, c := range []struct{ precision, sleep string }{
		{"3", "0"}, {"3", "0.0007"}, {"3", "0.0031"}, {"1", "0.0004"}, {"1", "0.0022"}, {"2", "0.0011"}, {"4", "0.0013"}, {"3", "0.9"},
	} {
		_, want := real(t, "-s", socket, "-n", "4", "-c", "4", "--precision", c.precision, "DEBUG", "SLEEP", c.sleep)
		o, err := parseOptions([]string{"-n", "4", "-c", "4", "--precision", c.precision})
		if err != nil {
			t.Fatal(err)
		}
		percentiles, _, _ := strings.Cut(want, "\nCumulative")
		r := &result{latency: newHistogram(o), title: "DEBUG SLEEP " + c.sleep, finished: 4, elapsed: 1}
		fill(t, r.latency, percentiles)
		var out bytes.Buffer
		b := &bench{opt: o, out: &output{w: &out}, targets: []target{{nodes: []*node{{}}}}}
		b.report(r)
		tail := func(report string) string {
			_, rows, _ := strings.Cut(report, "Latency by percentile")
			before, after, _ := strings.Cut(rows, "  throughput")
			_, after, _ = strings.Cut(after, "\n")
			return before + after
		}
		if got := out.String(); tail(got) != tail(want) {
			t.Errorf("precision %s, sleep %s:\n%s\nwant\n%s", c.precision, c.sleep, tail(got), tail(want))
		}
	}
}

// fill records the values that the lines of a report represent.
func fill(t *testing.T, h *hdr.Histogram, report string) {
	t.Helper()
	count := int64(0)
	for _, m := range valueRow.FindAllStringSubmatch(report, -1) {
		us, _ := strconv.ParseInt(m[1]+m[2], 10, 64)
		upTo, _ := strconv.ParseInt(m[3], 10, 64)
		h.RecordValues(min(us, longestUs), upTo-count)
		count = upTo
	}
	if count != 4 {
		t.Fatalf("the report has %d values:\n%s", count, report)
	}
}

// TestSameRefusals compares the messages for errors that the server returns during setup.
func TestSameRefusals(t *testing.T) {
	s, socket := watched(t)
	s.Do("CONFIG", "SET", "requirepass", "secret")
	for _, line := range []string{"PING", "-a wrong PING", "--user bob -a secret PING"} {
		args := append([]string{"-s", socket, "-n", "5"}, strings.Fields(line)...)
		cmd := exec.Command(oracletest.Program(t, "redis-benchmark"), args...)
		var want bytes.Buffer
		cmd.Stderr = &want
		cmd.Run()
		if status, out, bad := invoke(false, args...); status != 1 || out != "" || bad+"\n" != want.String() {
			t.Errorf("%s: %d %q %q, want %q", line, status, out, bad, want.String())
		}
	}
	if status, _, bad := invoke(false, "-s", socket, "-a", "secret", "-n", "5", "-q", "PING"); status != 0 {
		t.Error(bad)
	}
}

// TestServerWithoutConfig checks that the run continues with a warning if CONFIG is denied.
func TestServerWithoutConfig(t *testing.T) {
	s, socket := watched(t)
	s.Do("ACL", "SETUSER", "bob", "on", "nopass", "~*", "+ping")
	args := strings.Fields("-s " + socket + " --user bob -a x -n 5 -c 1 PING")
	_, want := real(t, args...)
	status, got, bad := invoke(false, args...)
	if status != 0 || bad != "WARNING: Could not fetch server CONFIG\n" || mask(got) != mask(want) {
		t.Errorf("status %d, %q\n%s\nwant\n%s", status, bad, got, want)
	}
}

func TestCompareAndJSON(t *testing.T) {
	_, first := watched(t)
	s, second := watched(t)
	args := []string{"-s", first, "--compare", second, "-n", "100", "-c", "5", "-t", "set,get"}
	status, out, bad := invoke(false, append(args, "--json", "--rounds", "4")...)
	if status != 0 {
		t.Fatal(bad)
	}
	lines := strings.Split(strings.TrimSpace(out), "\n")
	if len(lines) != 4 {
		t.Fatalf("%d lines, want two tests of two servers:\n%s", len(lines), out)
	}
	for i, line := range lines {
		var j jsonResult
		if err := json.Unmarshal([]byte(line), &j); err != nil {
			t.Fatal(err)
		}
		if j.Test != []string{"SET", "GET"}[i/2] || j.Server != []string{first, second}[i%2] || j.Requests != 100 ||
			j.RPS <= 0 || j.Latency.Max < j.Latency.P50 || (j.Ratio != nil) != (i%2 == 1) || len(j.Percentile) == 0 {
			t.Errorf("%s", line)
		}
	}
	if got := calls(s); !strings.Contains(got, " get=100 ") || !strings.Contains(got, " set=100") {
		t.Errorf("the second server: %s", got)
	}
	for _, flags := range []string{"", "-q", "--csv"} {
		status, out, bad := invoke(false, append(slices.Clone(args), strings.Fields(flags)...)...)
		for _, want := range []string{"SET", "GET", first, second} {
			if status != 0 || !strings.Contains(out, want) {
				t.Errorf("%s: %d %q %q, want %q", flags, status, out, bad, want)
			}
		}
	}
}

// TestSameFigures checks the results of both programs against the same bounds when the server is the bottleneck. The
// bounds hold under any load, and are close together on an idle machine.
func TestSameFigures(t *testing.T) {
	const requests, serviceMs, rounding = 200, 2.0, 1.02
	_, socket := watched(t)
	for name, run := range map[string]func(args ...string) string{
		"ours": func(args ...string) string {
			_, out, _ := invoke(false, args...)
			return out
		},
		"real": func(args ...string) string {
			_, out := real(t, args...)
			return out
		},
	} {
		for _, clients := range []float64{1, 4} {
			start := time.Now()
			csv := run("-s", socket, "-n", fmt.Sprint(requests), "-c", fmt.Sprint(clients), "--csv",
				"DEBUG", "SLEEP", fmt.Sprint(serviceMs/1000))
			elapsed := time.Since(start)
			_, row, _ := strings.Cut(csv, "\n")
			var title string
			var rps, mean, least, median float64
			if _, err := fmt.Sscanf(row, `%q,"%f","%f","%f","%f"`, &title, &rps, &mean, &least, &median); err != nil {
				t.Fatalf("%s: %v in %s", name, err, csv)
			}
			within := func(what string, got, low, high float64) {
				if got < low/rounding || got > high*rounding {
					t.Errorf("%s, %v clients: the %s is %v, want %.2f to %.2f", name, clients, what, got, low, high)
				}
			}
			within("throughput", rps, requests/elapsed.Seconds(), 1000/serviceMs)
			within("mean latency", mean, serviceMs, clients*1000/rps) // Little's law
			within("median latency", median, serviceMs, 2*mean)       // Markov's inequality
		}
	}
}
