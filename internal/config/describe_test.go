package config

import (
	"fmt"
	"strings"
	"testing"
)

// Valkey 9.2's values of rdbcompression are accepted and read back as "yes".
func TestCompressionOfValkey(t *testing.T) {
	c := Defaults()
	for value, want := range map[string]string{"no": "no", "LZ4": "yes", "zstd": "yes", "lzf": "no"} {
		c.Rdbcompression = false
		err := c.Set([]Pair{{"rdbcompression", value}}, SetOptions{Local: true})
		if got := fmt.Sprint(c.Get("rdbcompression")); !strings.Contains(got, want) || (err != nil) != (value == "lzf") {
			t.Errorf("%s: %s %v", value, got, err)
		}
	}
}

// The cases are adapted from the examples in Valkey's documentation.
func TestDescribe(t *testing.T) {
	c := Defaults()
	c.Compatibility = ValkeyCompatible
	for _, e := range []struct{ pattern, want string }{
		{"timeout", "[{timeout numeric []  [] [0 2147483647]}]"},
		{"MAXMEMORY", "[{maxmemory numeric []  [] [0 18446744073709551615]}]"},
		{"activedefrag", "[{activedefrag bool [debug]  [] []}]"},
		{"requirepass", "[{requirepass string [sensitive]  [] []}]"},
		{"save", "[{save special [multi-arg]  [] []}]"},
		{"replicaof", "[{replicaof special [immutable multi-arg] slaveof [] []}]"},
		{"slaveo*", "[{slaveof special [immutable multi-arg alias] replicaof [] []}]"},
		{"appendfsync", "[{appendfsync enum []  [everysec always no] []}]"},
		{"shutdown-on-sigint", "[{shutdown-on-sigint enum [multi-arg]  [default save nosave now force safe failover] []}]"},
		{"repl-diskless-load", "[{repl-diskless-load enum [debug deny-loading]  " +
			"[disabled on-empty-db swapdb flushdb flush-before-load] []}]"},
		{"nosuch", "[]"},
	} {
		if got := fmt.Sprint(c.Describe(e.pattern)); got != e.want {
			t.Errorf("%s: %s, want %s", e.pattern, got, e.want)
		}
	}
	list := c.Describe("*", "hz", "*")
	for i := range list[1:] {
		if list[i].Name >= list[i+1].Name {
			t.Errorf("%s comes before %s", list[i].Name, list[i+1].Name)
		}
	}
}
