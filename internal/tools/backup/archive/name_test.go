package archive

import (
	"testing"

	"vermilion/internal/tools/remote"
)

func TestLocalSourcesAreNamedAfterTheMachine(t *testing.T) {
	for host, isLocal := range map[string]bool{
		"localhost:6379": true, "127.0.0.1:6379": true, "[::1]:6379": true, "/run/redis.sock": true,
		"db.example.com:6379": false, "10.0.0.1:6379": false,
	} {
		if name := nameSource(&remote.Server{Hosts: []string{host}}); (name != host) != isLocal {
			t.Errorf("%s is named %q", host, name)
		}
	}
}
