package server_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// TestBuiltInModules checks that MODULE LIST, HELLO and INFO name the Redis modules whose commands are built in.
func TestBuiltInModules(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		list, hello := c.Do("module", "list"), c.Do("hello", "2").Elems
		var names []string
		for _, module := range list.Elems {
			names = append(names, module.Elems[1].Str)
			line := "module:name=" + module.Elems[1].Str + ","
			if !strings.Contains(c.Do("info", "modules").Str, line) {
				t.Errorf("INFO modules lacks %s", line)
			}
		}
		if got := strings.Join(names, " "); got != "bf timeseries ReJSON search vectorset" {
			t.Errorf("MODULE LIST has %s", got)
		}
		if got, want := servertest.Flat(hello[len(hello)-1]), servertest.Flat(list); got != want {
			t.Errorf("HELLO has the modules %s, want %s", got, want)
		}
		c.Want("json.set a $ 1", "OK")
		c.Want("vcard a", "-WRONGTYPE Operation against a key holding the wrong kind of value")
	})
}
