package config

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"vermilion/internal/testutil/campaign"
)

func TestDefaultsOracle(t *testing.T) {
	dir := t.TempDir()
	o := startOracle(t, dir)
	got, want := getKnown(load(t, dir, "--port", "0"), "*"), o.get("*")
	got["unixsocket"] = want["unixsocket"]
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("CONFIG GET * (-redis +ours):\n%s", diff)
	}
	hidden := map[string]string{}
	for _, p := range Params() {
		if p.Flags.Has(Hidden) && !unknownToOracle(p) {
			hidden[p.Name] = p.Default
			if diff := cmp.Diff(o.get(p.Name), map[string]string{p.Name: p.Default}); diff != "" {
				t.Errorf("CONFIG GET %s (-redis +ours):\n%s", p.Name, diff)
			}
		}
	}
	if len(want) != 202 || len(hidden) != 9 {
		t.Errorf("%d visible and %d hidden parameters, want 202 and 9", len(want), len(hidden))
	}
}

func TestGetOracle(t *testing.T) {
	dir := t.TempDir()
	o := startOracle(t, dir)
	c := load(t, dir, "--port", "0", "--unixsocket", o.get("unixsocket")["unixsocket"])
	for _, patterns := range [][]string{
		{"maxmemory"}, {"MAXMEMORY"}, {"MaxMemory", "maxmemory"}, {"maxmemory*"}, {"*slave*"}, {"*replica*"},
		{"SLAVE*"}, {"nothing"}, {""}, {"nothing*"}, {"*load-delay*"}, {"key-load-delay"}, {"slave-priority"},
		{"slave-priority", "replica-priority"}, {"replica-priority", "slave-prio*", "Replica-Prio*"},
		{"h?"}, {"[hp]*"}, {"[^a-s]*"}, {"timeout", "*timeout"}, {"*", "*"}, {"save", "bind", "dir"}, {"lua*"},
		{"hash-max-*"}, {"sa\\ve"}, {"s\\ave*"}, {"maxmemory", "\\maxmemory"},
	} {
		if diff := cmp.Diff(o.get(patterns...), getKnown(c, patterns...)); diff != "" {
			t.Errorf("CONFIG GET %q (-redis +ours):\n%s", patterns, diff)
		}
	}
}

// commonValues are tried on parameters of every type.
var commonValues = []string{
	"", "abc", "yes", "NO", "0", "1", "-1", "2", "5", "-5", "10", "+1", "01", " 1", "1 ", "1.5", "99", "101", "500",
	"1kb", "1K", "5mb", "2G", "1tb", "kb", "-1kb", "5%", "0%", "150%", "-5%", "%", "0x10", "777", "1000", "8", "1 2",
	"65535", "65536", "2147483647", "2147483648", "-2147483648", "-2147483649", "4294967295", "4294967296",
	"9223372036854775807", "9223372036854775808", "-9223372036854775808", "18446744073709551615",
	"18446744073709551616", "99999999999999999999gb", "17179869184gb", "a\x00b", "no\x00b", "5mb\x00", "1\x00",
}

// someCommonValues returns all commonValues in the full run, and otherwise a random sample.
func someCommonValues(t *testing.T, rng *rand.Rand) (values []string) {
	size := campaign.Size(t, len(commonValues))
	for i, rank := range rng.Perm(len(commonValues)) {
		if rank < size {
			values = append(values, commonValues[i])
		}
	}
	return values
}

// wordValues are tried on the parameters whose values are words.
var wordValues = map[string][]string{
	"save": {"3600 1", "3600 1 300 100", "3600  1", "3600 ", " 3600 1", "0 1", "1 0", "1 -1", "1 2 3", "a b", "1 99999999999",
		"99999999999999999999 1", "\"3600 1\"", "3600 1 ", "+5 +6"},
	"client-output-buffer-limit": {"normal 1 2 3", "slave 1mb 2kb 60", "replica 1mb 2kb 60 pubsub 0 0 0", "master 1 1 1",
		"bogus 1 1 1", "normal 1 1", "normal -1 1 1", "normal 1 x 1", "normal 1 1 -1", "normal 1 1 1s", "NORMAL 4gb 3g 0",
		"normal 1 2 3 normal 4 5 6", "normal 1 2 ", "normal   ", "normal 1 2 99999999999", "pubsub 20000000000gb 1 1"},
	"oom-score-adj-values": {"1 2 3", "3 2 1", "0 0 2001", "-2000 0 2000", "1 2", "1 2 3 4", "1 2 x", "1  2", " 1 2", "0 200 800"},
	"oom-score-adj":        {"no", "relative", "absolute", "sometimes"},
	"notify-keyspace-events": {"KEA", "AKE", "K", "Kg$lshzxetd", "An", "Knm", "m", "g$lshzxed", "Q", "KEa", "n", "A n", "g$lshzxetdnmKE",
		"KKK"},
	"latency-tracking-info-percentiles": {"50 99", "50.5", "100 0", "100.1", "-0.1", "50 a", "50  99", "0.0000001", "99.9999999",
		"nan", "inf", "1e1", "0x10", "33.333333333", "5e-7", "-0", " 50"},
	"shutdown-on-sigint":  {"default", "save", "nosave now force", "save nosave", "force save", "now now", "SAVE", "save  now", "default save"},
	"shutdown-on-sigterm": {"nosave", "x"},
	"bind": {"127.0.0.1", "127.0.0.1 -::1", "* -::*", "*", "1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17",
		"127.0.0.1  ::1"},
	"maxmemory-policy": {"allkeys-lru", "ALLKEYS-LFU", "volatile-ttl", "noeviction", "volatile-lru", "volatile-lfu",
		"volatile-random", "allkeys-random", "lru"},
	"appendfsync":                     {"always", "everysec", "no", "Always", "sometimes"},
	"loglevel":                        {"debug", "verbose", "notice", "warning", "Warning", "nothing"},
	"repl-diskless-load":              {"disabled", "on-empty-db", "swapdb", "x"},
	"acl-pubsub-default":              {"allchannels", "resetchannels", "x"},
	"sanitize-dump-payload":           {"no", "yes", "clients"},
	"cluster-preferred-endpoint-type": {"ip", "hostname", "unknown-endpoint", "x"},
	"propagation-error-behavior":      {"ignore", "panic", "panic-on-replicas", "x"},
	"tls-auth-clients":                {"no", "yes", "optional", "x"},
	"cluster-announce-hostname": {"host.example-1", "a_b", strings.Repeat("a", 255), strings.Repeat("a", 256), "ä",
		"a\x00_"},
	"proc-title-template": {"{title}", "{port}", "{nothing}", "{title", "{", "{{x", "x", "  ", "{server-mode}", "TEST {title} {listen-addr} " +
		"{port} {tls-port} {unixsocket} {config-file}", "{unixsocket}", "}", "a{}b", "{config-file}", "{{", "{title}{title}{nothing"},
	"dbfilename":        {"x.rdb", "a/b", `a\b`},
	"masterauth":        {"secret", "with \" quote", "bin\x00\xff"},
	"masteruser":        {"me", "bin\x00\xff"},
	"requirepass":       {""},
	"maxmemory-clients": {"100%", "101%", "1gb", "10000mb", "-100%"},
	"dir":               {"/", "/nonexistent", "/etc/passwd", "/dev/null/x", "."},
}

// notTried are values whose effect on a running server would disturb the comparison: it closes the
// connection, asks for a password, writes files for a long time, or depends on the system's limits.
func notTried(name, value string) bool {
	switch name {
	case "maxmemory-clients": // closes clients that take more
		return !slices.Contains([]string{"", "abc", "5%", "0%", "150%", "-5%", "%", "100%", "101%", "1gb", "10000mb", "-100%", "0",
			"9223372036854775808", "18446744073709551615", "1tb"}, value)
	case "activedefrag": // depends on the allocator of the build
		return value == "yes"
	case "rdma-bind": // Valkey accepts it at startup, but cannot apply it
		return value != ""
	case "requirepass":
		return value != ""
	case "maxclients":
		return !slices.Contains([]string{"", "abc", "0", "-1", "1", "10", "+1", "4294967296", "1kb", "9223372036854775808"}, value)
	case "port", "tls-port":
		return !slices.Contains([]string{"", "abc", "0", "-1", "65536", "+1", "1kb"}, value)
	case "cluster-announce-human-nodename", "cluster-announce-ip":
		// Redis 8.0 accepts values that would corrupt nodes.conf
		return strings.ContainsAny(value, " %\x00") || slices.Contains([]string{"+1"}, value)
	case "availability-zone": // Valkey does not stop at a zero byte
		return strings.Contains(value, "\x00")
	case "slot-migration-max-failover-repl-bytes": // as in Redis, values beyond 64 bits saturate here
		return value == "18446744073709551616" || value == "99999999999999999999gb"
	case "notify-keyspace-events": // Redis 8.0 does not know these classes yet
		return strings.ContainsAny(value, "aco") || strings.Contains(value, "g$lshzxetd")
	case "cluster-blacklist-ttl": // Valkey takes negative times
		return strings.HasPrefix(value, "-")
	case "watchdog-period", "appendonly", "timeout":
		return value != "" && value != "abc" && value != "-1" && value != "0"
	case "tls-cluster", "tls-replication": // there is no certificate
		return value == "yes"
	case "bind", "dir": // other values would only test the network and the disk
		return slices.Contains(commonValues, value) && value != ""
	case "oom-score-adj": // the kernel may refuse the change
		return value == "absolute" || value == "relative" || value == "yes"
	}
	return false
}

func TestSetOracle(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := startOracle(t, dir, "--enable-protected-configs", "yes")
	c := load(t, dir, "--enable-protected-configs", "yes", "--port", "0", "--unixsocket", o.get("unixsocket")["unixsocket"])
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	for _, name := range slices.Sorted(maps.Keys(c.byName)) {
		if e := c.byName[name]; unknownToOracle(e.Param) || name == e.Valkey {
			continue
		}
		compareSet(t, rng, o, c, name)
	}
}

// compareSet sets a parameter to many values on both servers, compares the results and restores the old value.
func compareSet(t *testing.T, rng *rand.Rand, o *oracle, c *Config, name string) {
	t.Helper()
	start := getMap(c, name)[name]
	for _, value := range slices.Concat([]string{start}, someCommonValues(t, rng), wordValues[name]) {
		if notTried(c.byName[name].Name, value) {
			continue
		}
		want, got := o.set(name, value), laterWords.Replace(setText(c, name, value))
		if want != got {
			t.Errorf("CONFIG SET %s %q\nreal: %q\nours: %q", name, value, want, got)
		}
		if diff := cmp.Diff(o.get(name), getMap(c, name)); diff != "" {
			t.Errorf("CONFIG GET after SET %s %q (-real +ours):\n%s", name, value, diff)
		}
	}
	if want, got := o.set(name, start), setText(c, name, start); want != got {
		t.Errorf("CONFIG SET %s %q again\nreal: %q\nours: %q", name, start, want, got)
	}
}

func TestSetSeveralOracle(t *testing.T) {
	dir := t.TempDir()
	o := startOracle(t, dir)
	c := load(t, dir, "--port", "0", "--unixsocket", o.get("unixsocket")["unixsocket"])
	for _, pairs := range [][]string{
		{"hz", "20", "maxmemory", "1gb"},
		{"hz", "30", "maxmemory", "x"},
		{"hz", "30", "HZ", "40"},
		{"hz", "30", "hz", "30"},
		{"slave-priority", "1", "replica-priority", "2"},
		{"slave-priority", "x"},
		{"SLAVE-Priority", "x"},
		{"nothing", "1"},
		{"Nothing\r\nat all", "1"},
		{"hz", "50", "nothing", "1"},
		{"nothing", "1", "port", "x", "hz", "1"},
		{"daemonize", "yes"},
		{"Daemonize", "yes", "nothing", "1"},
		{"hz", "x", "databases", "5"},
		{"dir", "/"},
		{"dbfilename", "x"},
		{"hz", "50", "Dir", "/tmp"},
		{"save", "1 2", "hz", "x"},
		{"bind", "", "hz", "x"},
		{"latency-tracking-info-percentiles", "1 2", "hz", "x"},
		{"client-output-buffer-limit", "normal 1 1 1", "hz", "x"},
		{"maxmemory-clients", "99%", "hz", "x"},
		{"hz", "100000"},
		{"hz", "0"},
		{"replicaof", "no one"},
		{"slaveof", "a 1"},
		{"include", "x"},
		{"user", "x"},
		{"active-defrag-cycle-min", "50", "activedefrag", "maybe"},
	} {
		if want, got := o.set(pairs...), oneLine(setText(c, pairs...)); want != got {
			t.Errorf("CONFIG SET %q\nredis: %q\nours:  %q", pairs, want, got)
		}
		if diff := cmp.Diff(o.get("*"), getKnown(c, "*")); diff != "" {
			t.Fatalf("CONFIG GET * after SET %q (-redis +ours):\n%s", pairs, diff)
		}
	}
}

// oneLine is what a reply writer does with line breaks in an error.
func oneLine(s string) string { return strings.NewReplacer("\r", " ", "\n", " ").Replace(s) }
