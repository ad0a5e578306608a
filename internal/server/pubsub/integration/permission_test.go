package integration_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

func TestListeningInVainIsRefused(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		admin := ts.Dial()
		admin.Want("acl setuser none on nopass +@all allchannels", "OK")
		admin.Want("acl setuser shop on nopass +@all allchannels ~shop:* ~total db=0", "OK")
		for _, c := range []struct {
			user, command string
			refused       bool
		}{
			{"none", "subscribe news __keyevent@0__:expired", true},
			{"none", "subscribe __subkeyevent@0__:hset", true},
			{"none", "psubscribe __keyevent@*__:expired", true},
			{"none", "psubscribe __key*__:*", true},
			{"none", "client tracking on bcast", true},
			{"none", "subscribe __keynote__:1 __sentinel__:hello __redis__:invalidate", false},
			{"none", "psubscribe *", false},
			{"none", "client tracking on", false},
			{"shop", "subscribe __keyevent@0__:expired __keyspace@0__:shop:1", false},
			{"shop", "subscribe __keyevent@1__:expired", true},
			{"shop", "subscribe __keyspace@0__:blog:1", true},
			{"shop", "psubscribe __keyspace@0__:blog:*", true},
			{"shop", "psubscribe __keyspace@0__:s* __keyspace@0__:shop:1* __keyevent@0__:ex* __key*__:*", false},
			{"shop", "client tracking on bcast prefix shop:cart: prefix to", false},
			{"shop", "client tracking on bcast prefix shop: prefix blog:", true},
			{"shop", "client tracking on bcast prefix totals", true},
		} {
			admin.Want("acl log reset", "OK")
			client := ts.Dial()
			client.Want("auth "+c.user+" x", "OK")
			reply := client.Line(c.command)
			refused, logged := strings.HasPrefix(reply.Str, "NOPERM"), len(admin.Line("acl log").Elems) != 0
			if refused != c.refused || logged != c.refused {
				t.Errorf("%s of %s: %s; in ACL LOG: %t", c.command, c.user, servertest.Flat(reply), logged)
			}
		}
	})
}
