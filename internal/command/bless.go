package command

import (
	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
)

// BLESS sets per-key flags that protect a key under memory pressure. The only flag is NO-EVICT, which exempts the key
// from eviction.

func blessSet(c *Ctx) { bless(c, true, "bless") }

func blessClear(c *Ctx) { bless(c, false, "unbless") }

// bless implements BLESS SET and BLESS CLEAR.
func bless(c *Ctx, on bool, event string) {
	if !c.Is(3, "no-evict") {
		c.Error(ErrSyntax)
		return
	}
	switch {
	case c.DB.WriteKey(c.W, c.Keys[0]).IsNil():
		c.Error(ErrNoSuchKey)
	case !c.DB.Bless(c.W, c.Keys[0], on):
		c.Int(0)
	default:
		c.W.Notify(config.NotifyGeneric, event, c.DB, c.Keys[0].Name)
		c.W.Dirty++
		c.Int(1)
	}
}

// blessCommand returns the command that protects a key from eviction.
func blessCommand(key []byte) [][]byte {
	return [][]byte{[]byte("BLESS"), []byte("SET"), key, []byte("NO-EVICT")}
}

// allowBless reports whether the user may protect the command's first key. If not, it replies with an error.
func (c *Ctx) allowBless() bool {
	key := c.Keys[0].Name
	argv := blessCommand(key)
	row := cmdtable.Lookup(argv[0]).LookupSub(argv[1])
	if c.User == nil || c.User.AllowsKey(row, argv, c.DB.Index, key, acl.Write) {
		return true
	}
	c.Error("NOPERM No permissions to run 'bless|set' on the key, which the NO-EVICT option requires")
	return false
}

func blessGet(c *Ctx) {
	switch {
	case c.DB.Lookup(c.W, c.Keys[0], keyspace.NoTouch|keyspace.NoValue).IsNil():
		c.Error(ErrNoSuchKey)
	case c.DB.Blessed(c.Keys[0]):
		c.Array(1)
		c.BulkString("NO-EVICT")
	default:
		c.Array(0)
	}
}

// blessScan implements BLESS SCAN cursor NO-EVICT [COUNT count].
func blessScan(c *Ctx) {
	cursor, ok := c.scanCursor(2)
	if !ok {
		return
	}
	count := int64(1024)
	switch {
	case !c.Is(3, "no-evict") || (len(c.Args) != 4 && (len(c.Args) != 6 || !c.Is(4, "count"))):
		c.Error(ErrSyntax)
		return
	case len(c.Args) == 6:
		if count, ok = c.IntArg(5); !ok {
			return
		}
		if count < 1 {
			c.Error(ErrSyntax)
			return
		}
	}
	mark, n := c.Mark(), 0
	cursor = c.DB.ScanBlessed(c.W, cursor, int(min(count, maxScanCount)), func(name string) {
		if c.SeesKey([]byte(name)) {
			c.BulkString(name)
			n++
		}
	})
	c.scanReply(mark, cursor, n)
}
