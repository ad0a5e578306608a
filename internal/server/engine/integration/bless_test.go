package integration_test

import (
	"fmt"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
)

// A command that overwrites a protected key must reach a replica that lacks BLESS, along with the rest of its
// transaction. A replica that has BLESS must keep the protection.
func TestOverwrittenProtectedKeyReachesOracle(t *testing.T) {
	master, ours := servertest.Start(t, 1).Dial(), servertest.Start(t, 1).Dial()
	replicas := []*servertest.Client{ours, servertest.DialOracle(t, oracletest.Start(t))}
	port := servertest.FreePort(t)
	master.Want(fmt.Sprint("config set repl-diskless-sync-delay 0 bind 127.0.0.1 port ", port), "OK")
	for _, replica := range replicas {
		replica.Want(fmt.Sprint("replicaof 127.0.0.1 ", port), "OK")
		replica.AwaitField("master_link_status", "up")
	}
	master.Want("rpush source a b", "2")
	master.Want("mset weight:a 2 weight:b 1", "OK")
	master.Want("geoadd places 1 1 a 1 2 b 1 3 c", "3")
	master.Want("himport prepare fields 0 1", "OK")
	for _, test := range []struct{ write, read, want string }{
		{"sort source by weight:* store k", "lrange k 0 -1", "*[$b $a ]"},
		{"sort source by weight:* limit 0 1 store k", "lrange k 0 -1", "*[$b ]"},
		{"geosearchstore k places fromlonlat 1 0 byradius 999 km count 2 storedist", "zrange k 0 -1", "*[$a $b ]"},
		{"himport set k fields a b", "hgetall k", "*[$0 $a $1 $b ]"}, // the names of the placeholders
	} {
		master.Line("del k")
		master.Want("hset k old value", "1")
		master.Want("expire k 100000", "1")
		master.Want("bless set k no-evict", "1")
		master.Want("multi", "OK")
		master.Do("set", "last", test.write)
		master.Want(test.write, "QUEUED")
		master.Line("exec")
		master.Want("wait 2 0", "2")
		for _, c := range append(replicas, master) {
			c.Want("get last", test.write)
			c.Want(test.read, test.want)
			c.Want("ttl k", "-1")
		}
		ours.Want("bless get k", "*[$NO-EVICT ]")
	}
}
