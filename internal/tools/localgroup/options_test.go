package localgroup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/config"
)

func TestRefusedOptions(t *testing.T) {
	for line, want := range map[string]string{
		"--raft-group g":           "raft-group can't be set with --local-group",
		"--raft-proxy-port 7000":   "raft-proxy-port can't be set",
		"--unixsocket a.sock":      "each node would need its own",
		"--daemonize yes":          "runs in the foreground",
		"--slaveof a 1":            "replicaof can't be set",
		"--sentinel":               "needs no Sentinels",
		"--port 0":                 "port can't be 0",
		"--shards":                 "--shards needs a number",
		"--shards 65":              "--shards needs a number",
		"--maxmemory-policy never": "must be one of",
		"-":                        "standard input",
	} {
		if _, err := parseOptions(strings.Fields(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

// A node reads the file and the options as a server would, apart from what must be its own.
func TestNodeConfiguration(t *testing.T) {
	t.Chdir(t.TempDir())
	const file = "port 7000\ndir data\nsave 60 1\naclfile users.acl\ndaemonize yes\nmaxmemory 1mb\n"
	if err := os.WriteFile("redis.conf", []byte(file), 0o644); err != nil {
		t.Fatal(err)
	}
	o, err := parseOptions(strings.Fields("redis.conf --daemonize no --bind 192.0.2.1 --requirepass x"))
	if err != nil {
		t.Fatal(err)
	}
	n := &node{port: 7012, proxyPort: 7015, dir: t.TempDir()}
	g := &group{options: o, name: "local", nodes: []*node{n}}
	cfg, err := config.Load(append([]string{"redis-server"}, g.arguments(n)...), config.Host{})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"port": "7012", "raft-proxy-port": "7015", "bind": "192.0.2.1 127.0.0.1", "requirepass": "x",
		"maxmemory": "1048576", "save": "60 1", "aclfile": filepath.Join(o.dir, "users.acl"),
	} {
		if got := cfg.Get(name)[0].Value; got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	if cfg.ConfigFile != "" {
		t.Errorf("CONFIG REWRITE on a node would change %s", cfg.ConfigFile)
	}
}
