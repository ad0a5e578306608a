package config

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const rewriteInput = `# a comment at the top
port 0

   # an indented comment
hz    20
HZ 30
slave-priority 50
maxmemory 104857600


save 900 1
save 300 10
save 60 10000
# between
client-output-buffer-limit replica 1gb 512mb 60
unknown "option"
port "unbalanced
rename-command XGROUP ""
include empty.conf
user alice on nopass ~* +@all
hash-max-ziplist-value 65
unixsocketperm 700
requirepass foo
notify-keyspace-events ""
oom-score-adj-values 0 200 800
bind 127.0.0.1
bind * -::*
enable-protected-configs yes
appendonly no
# ??? from before
tls-cert-file ""
latency-tracking-info-percentiles 50 99 99.9
masterauth ""
maxmemory-clients 5%
repl-backlog-size 1mb
shutdown-on-sigterm nosave
loadmodule-not 5
some.module 7
dir .
`

// sections splits a rewritten file at the signature. Redis writes the lines after it in unspecified order.
func sections(text string) (kept string, appended []string) {
	kept, rest, _ := strings.Cut(text, signature+"\n")
	appended = strings.Split(rest, "\n")
	slices.Sort(appended)
	return kept, appended
}

// TestRewriteOracle rewrites the same file with the same changes on both sides.
func TestRewriteOracle(t *testing.T) {
	// Redis refuses to start with unknown lines, so they are inserted only before the rewrite.
	startable := input(func(line string) bool {
		return strings.HasPrefix(line, "unknown") || strings.HasPrefix(line, `port "`) || strings.HasPrefix(line, "loadmodule-not") ||
			strings.HasPrefix(line, "some.module")
	})
	for name, changes := range map[string][][]string{
		"none":  nil,
		"plain": {{"hz", "40", "maxmemory", "0", "save", "1 2"}},
		"longer": {{"save", "1 1 2 2 3 3", "client-output-buffer-limit",
			"normal 1kb 1mb 1 replica 1 2 3 pubsub 0 0 0", "notify-keyspace-events", "AKE"}},
		"empty": {{"save", "", "requirepass", "", "bind", ""}},
		"texts": {{"masterauth", "a \"b\" \\ \x01\xff\n\r\t\a\b", "proc-title-template", "{title} é", "dbfilename", "x y.rdb",
			"masteruser", "", "cluster-announce-ip", "", "replica-announce-ip", "1.2.3.4"}},
		"back": {{"hz", "10", "maxmemory-clients", "0", "slave-priority", "100", "shutdown-on-sigterm", "default"}},
		"many": {{"latency-tracking-info-percentiles", "1.25 50", "oom-score-adj-values", "1 2 3", "maxmemory-clients", "1024",
			"maxmemory", "3000000", "repl-backlog-size", "5gb", "shutdown-on-sigint", "now force", "lfu-log-factor", "0",
			"maxmemory-policy", "allkeys-lru", "list-compress-depth", "2", "key-load-delay", "0", "rdb-key-save-delay", "1",
			"lua-time-limit", "1", "zset-max-ziplist-value", "1024", "latency-tracking", "no", "slowlog-log-slower-than", "-1"}},
		"list": {{"latency-tracking-info-percentiles", "", "save", "7 8"}, {"save", "9 10"}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			write(t, dir, "empty.conf", "")
			path := write(t, dir, "redis.conf", startable)
			o := startOracle(t, dir, "redis.conf")
			o.do("auth", "foo")
			c, err := Load([]string{"redis-server", path, "--port", "0", "--unixsocket", o.get("unixsocket")["unixsocket"]},
				testHost(dir))
			if err != nil {
				t.Fatal(err)
			}
			for _, pairs := range changes {
				if text := o.set(pairs...); text != "" {
					t.Fatal(text)
				}
				if text := setText(c, pairs...); text != "" {
					t.Fatal(text)
				}
			}
			for range 2 { // a rewritten file is rewritten, too
				compareRewrite(t, o, c, path)
			}
		})
	}
}

// input is the file without some lines.
func input(without func(line string) bool) string {
	lines := strings.SplitAfter(rewriteInput, "\n")
	return strings.Join(slices.DeleteFunc(lines, without), "")
}

func compareRewrite(t *testing.T, o *oracle, c *Config, path string) {
	t.Helper()
	old, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(old), "# ??? ") || !strings.Contains(string(old), signature) {
		old = []byte(rewriteInput)
		if err := os.WriteFile(path, old, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if text := o.do("config", "rewrite"); text != "" {
		t.Fatal(text)
	}
	theirs, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var users []string
	for line := range strings.Lines(string(theirs)) {
		if strings.HasPrefix(line, "user ") {
			users = append(users, strings.TrimSuffix(line, "\n"))
		}
	}
	if err := os.WriteFile(path, old, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := rewrite(c, RewriteOptions{ACL: users}); err != nil {
		t.Fatal(err)
	}
	ours, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	wantKept, wantAppended := sections(string(theirs))
	gotKept, gotAppended := sections(string(ours))
	if diff := cmp.Diff(strings.Split(wantKept, "\n"), strings.Split(gotKept, "\n")); diff != "" {
		t.Errorf("lines of the old file (-redis +ours):\n%s", diff)
	}
	if diff := cmp.Diff(wantAppended, gotAppended); diff != "" {
		t.Errorf("appended lines, sorted (-redis +ours):\n%s", diff)
	}
}
