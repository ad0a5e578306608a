package migrate

import (
	"net"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/topology"
)

func TestParseEndpoint(t *testing.T) {
	file := filepath.Join(t.TempDir(), "dump.rdb")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for text, want := range map[string]*Endpoint{
		socket:                           {Endpoint: topology.Endpoint{Server: remote.Server{Hosts: []string{socket}}}},
		"db":                             {Endpoint: topology.Endpoint{Server: remote.Server{Hosts: []string{"db:6379"}}}},
		"db:7000":                        {Endpoint: topology.Endpoint{Server: remote.Server{Hosts: []string{"db:7000"}}}},
		"[::1]":                          {Endpoint: topology.Endpoint{Server: remote.Server{Hosts: []string{"[::1]:6379"}}}},
		"redis://me:p%40ss@db:1":         {Endpoint: topology.Endpoint{Server: remote.Server{Hosts: []string{"db:1"}, User: "me", Password: "p@ss"}}},
		"rediss://:a:b@c@db":             {Endpoint: topology.Endpoint{Server: remote.Server{Hosts: []string{"db:6379"}, Password: "a:b@c", TLS: true}}},
		"sentinel://secret@a:1,b:2/main": {Endpoint: topology.Endpoint{Server: remote.Server{Hosts: []string{"a:1", "b:2"}, Password: "secret", Master: "main"}}},
		file:                             {Path: file},
		"sentinel://a:1":                 nil,
		"redis://db/3":                   nil,
		"http://db":                      nil,
		"./missing.rdb":                  nil,
	} {
		got, err := parseEndpoint(text)
		if (err != nil) != (want == nil) || (want != nil && !reflect.DeepEqual(got, want)) {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
}

func TestVersions(t *testing.T) {
	for _, c := range []struct {
		redis, valkey string
		want          int
	}{{"2.8.24", "", 6}, {"3.2.0", "", 7}, {"6.2.14", "", 9}, {"7.0.15", "", 10}, {"7.4.1", "", 12}, {"8.0.0", "", 12}, {"7.2.4", "8.1.1", 11}, {"7.2.4", "9.0.0", 80}} {
		if got := rdbVersionOf(remote.Fields{"redis_version": c.redis, "valkey_version": c.valkey}); got != c.want {
			t.Errorf("Redis %s, Valkey %s: %d, want %d", c.redis, c.valkey, got, c.want)
		}
	}
}

func TestCheckpoint(t *testing.T) {
	p := checkpoint{Owner: newToken(), Copy: newToken(), ID: "abc", Target: "def", Offset: 1 << 40, DB: 3, Copied: true, Seq: 7}
	if got, ok := parseCheckpoint(p.String()); !ok || got != p {
		t.Errorf("%+v, want %+v", got, p)
	}
	for text, want := range map[string]int{p.String(): 7, "copy 100 9": 9, "": -1} {
		if got := parseSeq(text); got != want {
			t.Errorf("%q: turn %d, want %d", text, got, want)
		}
	}
	if _, ok := parseCheckpoint("something else"); ok {
		t.Error("parseCheckpoint accepted invalid text")
	}
}
