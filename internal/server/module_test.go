package server_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// TestBuiltInModules checks that MODULE LIST names the Redis modules whose commands are built in.
func TestBuiltInModules(t *testing.T) {
	c := servertest.Start(t, 1).Dial()
	var names []string
	for _, module := range c.Do("module", "list").Elems {
		names = append(names, module.Elems[1].Str)
	}
	if got := strings.Join(names, " "); got != "ReJSON search vectorset" {
		t.Errorf("MODULE LIST has %s", got)
	}
	c.Want("json.set a $ 1", "OK")
	c.Want("vcard a", "-WRONGTYPE Operation against a key holding the wrong kind of value")
}
