package shell

import (
	"testing"

	"vermilion/internal/net/resp"
)

func TestRaftStatus(t *testing.T) {
	v := reply([]any{"group", "orders", "commit-index", 12, "problem", "", "members", []any{
		[]any{"address", "a:6379", "role", "leader", "lag", 0},
		[]any{"address", "other:6379", "role", "\x1b[2J", "lag", -1},
	}})
	const want = `group         orders
commit-index  12
problem       -

address     role       lag
a:6379      leader     0
other:6379  "\x1b[2J"  -1
`
	if got, ok := AppendRaftStatus(nil, &v); !ok || string(got) != want {
		t.Errorf("got %v\n%s\nwant\n%s", ok, got, want)
	}
	if got, ok := AppendRaftStatus(nil, &resp.Value{Type: resp.TypeBulk, Str: "QUEUED"}); ok {
		t.Errorf("another reply became %q", got)
	}
}
