package benchmark

import (
	"bytes"
	"strings"
	"syscall"
	"testing"

	"vermilion/internal/net/tlsconf"
	"vermilion/internal/testutil/texttest"
)

func TestParseOptions(t *testing.T) {
	o, err := parseOptions(strings.Fields("-h server -p 7000 -a secret --user bob -c 3 -n 70 -P 4 -d 10 -r 500 -k 0 --threads 2 " +
		"--dbnum 5 -3 -q --csv --precision 4 --enable-tracking --keys zipf:0.5 -t set,get"))
	if err != nil {
		t.Fatal(err)
	}
	if o.String() != "server:7000" || o.password != "secret" || o.user != "bob" || o.clients != 3 || o.requests != 70 || o.pipeline != 4 ||
		o.dataSize != 10 || o.keySpace != 500 || !o.random || o.keepAlive != 0 || o.threads != 2 || o.db != 5 || !o.resp3 ||
		!o.quiet || !o.csv || o.precision != 4 || !o.tracking || o.keys.shape != zipf || o.tests != "set,get" {
		t.Errorf("%+v", o)
	}
	o, err = parseOptions([]string{"-n", "5", "SET", "-k", "--csv"})
	if err != nil || strings.Join(o.command, " ") != "SET -k --csv" || o.csv {
		t.Errorf("got %v, %v; want options after the command to be its arguments", o, err)
	}
}

// TestBounds checks values that redis-benchmark clamps silently.
func TestBounds(t *testing.T) {
	for _, c := range []struct {
		args string
		get  func(o *options) int64
		want int64
	}{
		{"-P 0", func(o *options) int64 { return int64(o.pipeline) }, 1},
		{"-P -3", func(o *options) int64 { return int64(o.pipeline) }, 1},
		{"-d -1", func(o *options) int64 { return int64(o.dataSize) }, 1},
		{"-d 9999999999", func(o *options) int64 { return int64(o.dataSize) }, maxDataSize},
		{"-r -5", func(o *options) int64 { return o.keySpace }, 0},
		{"--precision 0", func(o *options) int64 { return int64(o.precision) }, 1},
		{"--precision -1", func(o *options) int64 { return int64(o.precision) }, 3},
		{"--precision 9", func(o *options) int64 { return int64(o.precision) }, maxPrecision},
		{"--threads -1", func(o *options) int64 { return int64(o.threads) }, 0},
		{"--threads 501", func(o *options) int64 { return int64(o.threads) }, maxThreads},
	} {
		o, err := parseOptions(strings.Fields(c.args))
		if err != nil || c.get(o) != c.want {
			t.Errorf("%s: %v, want %d", c.args, err, c.want)
		}
	}
}

// TestBadInput checks that invalid input prints one line and exits with status 1.
func TestBadInput(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"-n", `Invalid option "-n" or option argument missing`},
		{"--bogus", `Invalid option "--bogus" or option argument missing`},
		{"-u", `Invalid option "-u" or option argument missing`},
		{"-n x", `Invalid value "x" of -n: expected an integer`},
		{"-n 0", `Invalid value "0" of -n: it must be at least 1`},
		{"-c -2", `Invalid value "-2" of -c: it must be at least 1`},
		{"-p 65536", `Invalid value "65536" of -p: it must be at most 65535`},
		{"-u http://a", "Invalid URI scheme"},
		{"-u redis://a%zz@h", "Illegal character in URI encoding"},
		{"-u redis://a%z@h", "Incomplete URI encoding"},
		{"-u redis://h:x", "Invalid port in the URI: the form is redis://[[user:]password@]host[:port][/db]"},
		{"-u redis://h/x", "Invalid database number in the URI: the form is redis://[[user:]password@]host[:port][/db]"},
		{"-t nosuch", `There is no test named "nosuch"`},
		{"-t ,", "No test is selected"},
		{"--csv --json", "--csv and --json are mutually exclusive"},
		{"-x", "-x needs a command"},
		{"--keys zipf", "--keys needs a key space: -r"},
		{"--sequential", "--sequential needs a key space: -r"},
		{"--sequential --keys zipf -r 5", "--sequential and --keys are mutually exclusive"},
		{"-n 5 --duration 1", "-n and --duration are mutually exclusive"},
		{"--keys flat -r 5", `Invalid value "flat" of --keys: expected uniform, zipf[:THETA] or gaussian[:SIGMA]`},
		{"--value-size 5-2", `Invalid value "5-2" of --value-size: expected a size in bytes, or a range such as 32-1024`},
		{"--rate 0", `Invalid value "0" of --rate: expected a positive number of requests per second`},
		{"--mix get", `Invalid value "get" of --mix: expected WEIGHT:COMMAND, such as 9:get`},
		{`--mix 1:"`, `Invalid value "1:"" of --mix: the command cannot be split into words`},
		{"--tls --cacert /nonexistent", "Invalid CA Certificate File/Directory"},
		{"--tls --insecure --cert /nonexistent", "Invalid client certificate"},
		{"--tls --insecure --tls-ciphers NONE", "Error while configuring ciphers"},
		{"--tls --insecure --tls-ciphersuites X", "Error while setting cypher suites"},
		{"-s /nonexistent/socket", "Could not connect to Redis at /nonexistent/socket: No such file or directory"},
	} {
		var out, bad bytes.Buffer
		status := Main(strings.Fields(c.args), strings.NewReader(""), &out, &bad)
		if status != 1 || out.Len() > 0 || bad.String() != c.want+"\n" {
			t.Errorf("%s: status %d, %q, %q", c.args, status, out.String(), bad.String())
		}
	}
}

// full is a writer that simulates a full disk.
type full struct{}

func (full) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func TestReportCannotBeWritten(t *testing.T) {
	s := serve(t, ok)
	for _, flags := range []string{"", "-q", "-l --csv", "--json"} { // the error also ends the -l loop
		var bad bytes.Buffer
		status := Main(strings.Fields("-n 10 -t get -s "+s.socket+" "+flags), strings.NewReader(""), full{}, &bad)
		if status != 1 || bad.String() != "Error writing the report: No space left on device\n" {
			t.Errorf("%s: status %d, %q", flags, status, bad.String())
		}
	}
}

func TestURI(t *testing.T) {
	for _, c := range []struct {
		uri  string
		want options
	}{
		{"redis://", options{endpoint: endpoint{host: "127.0.0.1", port: 6379}}},
		{"REDIS://h", options{endpoint: endpoint{host: "h", port: 6379}}},
		{"redis://h:7/3", options{endpoint: endpoint{host: "h", port: 7}, db: 3}},
		{"redis://p%40ss@h", options{endpoint: endpoint{host: "h", port: 6379}, password: "p@ss", auth: true}},
		{"redis://u:p@:7", options{endpoint: endpoint{host: "127.0.0.1", port: 7}, user: "u", password: "p", auth: true}},
		{"redis://[::1]:7", options{endpoint: endpoint{host: "::1", port: 7}}},
		{"redis:///5", options{endpoint: endpoint{host: "127.0.0.1", port: 6379}, db: 5}},
		{"rediss://h", options{endpoint: endpoint{host: "h", port: 6379}, tls: tlsOptions{Client: tlsconf.Client{On: true}}}},
	} {
		o, err := parseOptions([]string{"-u", c.uri})
		if err != nil {
			t.Errorf("%s: %v", c.uri, err)
			continue
		}
		if o.endpoint != c.want.endpoint || o.db != c.want.db || o.user != c.want.user || o.password != c.want.password ||
			o.auth != c.want.auth || o.tls.On != c.want.tls.On {
			t.Errorf("%s: %+v", c.uri, o)
		}
	}
}

func FuzzURI(f *testing.F) {
	for _, seed := range []string{"redis://u:p%41@h:1/2", "rediss://@/", "redis://%", "redis://a:b:c@d@e:1:2//"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, uri string) {
		o := defaultOptions()
		if err := o.parseURI(uri); err == nil && (o.port < 1 || o.port > 65535 || o.db < 0) {
			t.Errorf("%q: port %d, database %d", uri, o.port, o.db)
		}
	})
}

func TestHelpNamesEachOption(t *testing.T) {
	for name := range flags {
		if !strings.Contains(help, " "+name+" ") && !strings.Contains(help, " "+name+",") {
			t.Errorf("--help does not mention %s", name)
		}
	}
}

func TestSelectTests(t *testing.T) {
	all := suite("", false)
	for _, c := range []struct{ list, titles, unknown string }{
		{"", "", ""},
		{"PING", "PING_INLINE|PING_MBULK", ""},
		{"lrange_300,set", "SET|LPUSH (needed to benchmark LRANGE)|LRANGE_300 (first 300 elements)", ""},
		{"mset,zzz", "MSET (10 keys)", "zzz"},
	} {
		tests, unknown := selectTests(all, c.list)
		var titles []string
		for _, s := range tests {
			titles = append(titles, s.title)
		}
		if (c.list == "" && len(tests) != len(all)) || (c.list != "" && strings.Join(titles, "|") != c.titles) ||
			strings.Join(unknown, ",") != c.unknown {
			t.Errorf("%q: %q, unknown %q", c.list, titles, unknown)
		}
	}
}

func TestPasswordFile(t *testing.T) {
	texttest.CheckSecret(t, "a wört", func(path string) (string, error) {
		o, err := parseOptions([]string{"--password-file", path})
		if err != nil || !o.auth {
			return "", err
		}
		return o.password, nil
	})
}
