package admin

import (
	"fmt"
	"math"
	"strconv"
	"time"
	"unsafe"

	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/command/debug"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/server/engine"
	"vermilion/internal/storage/table"
)

func (a *Admin) debugHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{"debug": a.debugCommand}
}

type debugSubcommand struct {
	name             string
	minArgs, maxArgs int
	run              engine.Handler
}

// debugCommands lists the DEBUG subcommands with their minimum and maximum argument counts (-1 for no limit). They have
// no rows in the command table, because Redis treats DEBUG as a single command. All run with the gate held exclusively.
func (a *Admin) debugCommands() []debugSubcommand {
	return []debugSubcommand{
		{"allocsize-slots-assert", 1, 1, debugCheckCounts},
		{"keysizes-hist-assert", 1, 1, debugCheckCounts},
		{"aof-flush-sleep", 1, 1, func(s *engine.Session, c *command.Ctx) {
			if us, ok := c.IntArg(2); ok {
				a.Debug.LogFlushSleep = us
				c.OK()
			}
		}},
		{"assert", 0, -1, func(*engine.Session, *command.Ctx) { panic(engine.Assertion("DEBUG ASSERT was asked for")) }},
		{"change-repl-id", 0, 0, debugChangeReplID},
		{"close-cluster-link-on-packet-drop", 1, 1, a.Membership.DebugCloseOnDrop},
		{"clusterlink", 3, 3, a.Membership.DebugClusterLink},
		{"config-rewrite-force-all", 0, 0, a.debugRewriteAll},
		{"delay-rdb-client-free-seconds", 1, 1, func(s *engine.Session, c *command.Ctx) {
			if seconds, ok := c.IntArg(2); ok {
				a.Debug.GraceSec = seconds
				c.OK()
			}
		}},
		{"digest", 0, 0, requireData(withoutSession(debug.Digest))},
		{"digest-value", 0, -1, requireData(withoutSession(debug.DigestValue))},
		{"drop-cluster-packet-filter", 1, 1, a.Membership.DebugDropPackets},
		{"error", 1, 1, withoutSession(debug.Error)},
		{"help", 0, 0, debugHelp},
		{"htstats", 1, 1, requireData(withoutSession(debug.HTStats))},
		{"htstats-key", 1, 1, requireData(withoutSession(debug.HTStatsKey))},
		{"internal_secret", 0, 0, a.Membership.DebugSecret},
		{"listpack", 1, 1, requireData(withoutSession(debug.Listpack))},
		{"loadaof", 0, 0, requireData(a.debugLoadAOF)},
		{"log", 1, 1, debugLog},
		{"object", 1, 1, requireData(withoutSession(debug.Object))},
		{"panic", 0, -1, func(*engine.Session, *command.Ctx) {
			panic(fmt.Sprintf("DEBUG PANIC called at Unix time %d", time.Now().Unix()))
		}},
		{"pause-after-fork", 1, 1, func(s *engine.Session, c *command.Ctx) {
			a.stopAt(engine.SnapshotBegun, boolArg(c, 2))
			c.OK()
		}},
		{"pause-cron", 1, 1, debugPauseCron},
		{"populate", 1, 3, requireData(withoutSession(debug.Populate))},
		{"protocol", 1, 1, withoutSession(debug.Protocol)},
		{"quicklist-packed-threshold", 1, 1, debugPackedThreshold},
		{"reload", 0, -1, requireData(a.debugReload)},
		{"repl-pause", 1, 1, a.debugReplPause},
		{"replicate", 1, -1, requireData(debugReplicate)},
		{"replybuffer", 2, 2, debugReplyBuffer},
		{"segfault", 0, -1, func(*engine.Session, *command.Ctx) { *nilPointer = 1 }},
		{"set-active-expire", 1, 1, debugActiveExpire},
		{"set-allow-access-expired", 1, 1, func(s *engine.Session, c *command.Ctx) {
			a.Debug.AllowExpired = boolArg(c, 2)
			a.ApplyExpiryMode()
			c.OK()
		}},
		{"set-disable-deny-scripts", 1, 1, func(s *engine.Session, c *command.Ctx) {
			a.Scripts.AllowAll = c.Is(2, "1")
			c.OK()
		}},
		{"set-skip-checksum-validation", 1, 1, func(s *engine.Session, c *command.Ctx) {
			a.Payloads.SkipChecksum = c.Is(2, "1")
			c.OK()
		}},
		{"sleep", 1, 1, debugSleep},
		{"slotmigration", 2, 2, a.debugSlotMigration},
		{"spread-clients", 1, 1, func(s *engine.Session, c *command.Ctx) {
			a.Poll.Share(boolArg(c, 2))
			c.OK()
		}},
		{"structsize", 0, 0, debugStructSize},
	}
}

// nilPointer is dereferenced by DEBUG SEGFAULT.
var nilPointer *int

func (a *Admin) debugCommand(s *engine.Session, c *command.Ctx) {
	argc := len(c.Args) - 2
	for _, d := range a.debugCommands() {
		if c.Is(1, d.name) && argc >= d.minArgs && (d.maxArgs < 0 || argc <= d.maxArgs) {
			d.run(s, c)
			return
		}
	}
	c.WrongSubcommandArity()
}

// withoutSession adapts a handler that needs no session.
func withoutSession(run command.Handler) engine.Handler {
	return func(_ *engine.Session, c *command.Ctx) { run(c) }
}

// requireData wraps a handler so that it fails unless the data set is loaded. DEBUG itself is allowed during loading.
func requireData(run engine.Handler) engine.Handler {
	return func(s *engine.Session, c *command.Ctx) {
		e := s.Loop.Engine
		switch {
		case e.Loading():
			c.Error(engine.ErrLoading)
		case e.Conditions.Any(engine.DataDiscarded):
			c.Error(engine.ErrDataDiscarded)
		default:
			run(s, c)
		}
	}
}

func debugHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"ALLOCSIZE-SLOTS-ASSERT <0|1>", "Accepted for tests; the memory of slots is measured when somebody asks.",
		"KEYSIZES-HIST-ASSERT <0|1>", "Accepted for tests; the sizes of values are counted when somebody asks.",
		"AOF-FLUSH-SLEEP <microseconds>", "Sleep before each write to the append-only file.",
		"ASSERT", "End the server by a failed assertion.",
		"CHANGE-REPL-ID", "Give this server's history a new replication ID.",
		"CLOSE-CLUSTER-LINK-ON-PACKET-DROP <0|1>", "Close the connection of what DROP-CLUSTER-PACKET-FILTER ignores.",
		"CLUSTERLINK KILL <TO|FROM|ALL> <id>", "Close the connections of the cluster bus to a node, from it, or both.",
		"CONFIG-REWRITE-FORCE-ALL", "Write every parameter into the configuration file, defaults too.",
		"DELAY-RDB-CLIENT-FREE-SECONDS <seconds>", "Keep the stream for so long for a replica that has its snapshot "+
			"and has not asked for more.",
		"DIGEST", "Compute a checksum of all data that does not depend on its order.",
		"DIGEST-VALUE <key> [<key> ...]", "Compute such a checksum of each of some values.",
		"DROP-CLUSTER-PACKET-FILTER <packet-type>", "Ignore messages of the bus of one type, by its number; -1: none, -2: all.",
		"ERROR <string>", "Reply an error with this text.",
		"HTSTATS <dbid>", "Show how the tables of a database are filled.",
		"HTSTATS-KEY <key>", "Show how the table of a value is filled.",
		"INTERNAL_SECRET", "Show a checksum of the secret that the nodes of a cluster share.",
		"LISTPACK <key>", "Print the elements of a listpack on the server's standard output.",
		"LOADAOF", "Load the append-only file in place of all data.",
		"LOG <message>", "Write a line to the server's log.",
		"OBJECT <key>", "Show where and how a value is stored.",
		"PANIC", "End the server by a panic.",
		"PAUSE-AFTER-FORK <0|1>", "Stop the process when a snapshot for replicas has begun, or not.",
		"PAUSE-CRON <0|1>", "Stop or resume periodic work.",
		"POPULATE <count> [<prefix>] [<size>]", "Create strings <prefix>:0 and so on, where there is no such key yet.",
		"PROTOCOL <type>", "Reply an example: string, integer, double, bignum, null, array, set, map, attrib, push, "+
			"verbatim, true, false.",
		"QUICKLIST-PACKED-THRESHOLD <size>", "Accepted for tests; elements of any size are stored alike.",
		"RELOAD [MERGE] [NOFLUSH] [NOSAVE]", "Save the data into the RDB file and load it again; without removing keys first, or "+
			"without saving; MERGE lets keys of the file replace others.",
		"REPL-PAUSE <CLEAR|AFTER-FORK|BEFORE-RDB-CHANNEL|ON-STREAMING-REPL-BUF>",
		"Stop the process at a moment of a full synchronization, or at none.",
		"REPLICATE <command> [<arg> ...]", "Send a command to all replicas without running it here, which makes their data differ.",
		"REPLYBUFFER PEAK-RESET-TIME <NEVER|RESET|ms>", "Set how long a peak of a client's replies counts.",
		"REPLYBUFFER RESIZING <0|1>", "Stop or resume following the size of clients' replies.",
		"SEGFAULT", "End the server by an invalid access to memory.",
		"SET-ACTIVE-EXPIRE <0|1>", "Stop or resume the search for expired keys.",
		"SET-ALLOW-ACCESS-EXPIRED <0|1>", "Let commands use keys and fields that have expired.",
		"SET-SKIP-CHECKSUM-VALIDATION <0|1>", "Accept RDB files and payloads of DUMP whatever their checksums are.",
		"SLEEP <seconds>", "Stop the whole server for a while.",
		"SLOTMIGRATION PREVENT-PAUSE <0|1>", "Have slots that leave this node wait before clients may not write.",
		"SLOTMIGRATION PREVENT-FAILOVER <0|1>", "Have them wait while clients may not write, for as long as allowed.",
		"SPREAD-CLIENTS <0|1>", "Have all event loops serve clients, or only the first, until the load decides.",
		"STRUCTSIZE", "Show the sizes of some of the server's structures.")
}

// debugReload implements DEBUG RELOAD [MERGE] [NOFLUSH] [NOSAVE].
func (a *Admin) debugReload(s *engine.Session, c *command.Ctx) {
	save, flush, merge := true, true, false
	for i := 2; i < len(c.Args); i++ {
		switch {
		case c.Is(i, "merge"):
			merge = true
		case c.Is(i, "noflush"):
			flush = false
		case c.Is(i, "nosave"):
			save = false
		default:
			c.Error("ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.")
			return
		}
	}
	if err := a.Persist.Reload(c.W, save, flush, merge); err != nil {
		c.Error(err.Error())
		return
	}
	c.OK()
}

func (a *Admin) debugLoadAOF(s *engine.Session, c *command.Ctx) {
	if a.Persist.ReloadAOF(c.W) != nil {
		c.Error("ERR Error trying to load the AOF files, check server logs")
		return
	}
	c.OK()
}

// debugSleep sleeps with the gate held exclusively, which blocks the whole server.
func debugSleep(_ *engine.Session, c *command.Ctx) {
	if seconds := leadingFloat(c.Args[2]); seconds > 0 && seconds < math.MaxInt32 {
		time.Sleep(time.Duration(seconds * float64(time.Second)))
	}
	c.OK()
}

// leadingFloat parses the longest numeric prefix of b. It returns 0 if there is none.
func leadingFloat(b []byte) float64 {
	for n := len(b); n > 0; n-- {
		if f, ok := num.ParseFloat(b[:n]); ok {
			return f
		}
	}
	return 0
}

// boolArg reports whether argument i is a nonzero number.
func boolArg(c *command.Ctx, i int) bool { return int64(leadingFloat(c.Args[i])) != 0 }

func debugActiveExpire(s *engine.Session, c *command.Ctx) {
	s.Loop.Engine.Space.SetActiveExpire(boolArg(c, 2))
	c.OK()
}

func debugPauseCron(s *engine.Session, c *command.Ctx) {
	s.Loop.Engine.Debug.PauseCron.Store(boolArg(c, 2))
	c.OK()
}

func debugLog(s *engine.Session, c *command.Ctx) {
	s.Loop.Engine.Log.Warningf("DEBUG LOG: %s", c.Args[2])
	c.OK()
}

func debugChangeReplID(s *engine.Session, c *command.Ctx) {
	s.Loop.Engine.Log.Noticef("Changing replication IDs after receiving change-repl-id")
	s.Loop.Engine.Changes.Stream.ResetHistory()
	c.OK()
}

// debugReplicate implements DEBUG REPLICATE. It has no effect on a replica, which only forwards its master's stream.
func debugReplicate(s *engine.Session, c *command.Ctx) {
	s.Loop.Engine.Changes.Replicate(-1, c.Args[2:]...)
	c.OK()
}

// stopAt sets whether the process stops itself at a given stage of a full synchronization.
func (a *Admin) stopAt(m engine.SyncStage, on bool) {
	if on {
		a.Debug.StopAt.Or(uint32(m))
	} else {
		a.Debug.StopAt.And(^uint32(m))
	}
}

func (a *Admin) debugReplPause(_ *engine.Session, c *command.Ctx) {
	switch {
	case c.Is(2, "clear"):
		a.Debug.StopAt.Store(0)
	case c.Is(2, "after-fork"):
		a.stopAt(engine.SnapshotBegun, true)
	case c.Is(2, "before-rdb-channel"):
		a.stopAt(engine.BeforeSnapshot, true)
	case c.Is(2, "on-streaming-repl-buf"):
		a.stopAt(engine.ApplyingBufferedStream, true)
	default:
		c.WrongSubcommandArity()
		return
	}
	c.OK()
}

func (a *Admin) debugSlotMigration(_ *engine.Session, c *command.Ctx) {
	switch {
	case c.Is(2, "prevent-pause"):
		a.Debug.HoldMigrationBeforePause = boolArg(c, 3)
	case c.Is(2, "prevent-failover"):
		a.Debug.HoldMigrationBeforeCutover = boolArg(c, 3)
	default:
		c.WrongSubcommandArity()
		return
	}
	c.OK()
}

func (a *Admin) debugRewriteAll(s *engine.Session, c *command.Ctx) {
	if c.Cfg.ConfigFile == "" {
		c.Error("ERR CONFIG-REWRITE-FORCE-ALL failed: Bad address") // Redis's reason when there is no file
		return
	}
	a.replaceFile(s, c, func() error { return a.rewriteConfig(true) }, func(err error) string {
		return "ERR CONFIG-REWRITE-FORCE-ALL failed: " + err.Error()
	})
}

// debugCheckCounts accepts subcommands that verify Redis's incrementally maintained statistics. This server computes
// those statistics on demand, so there is nothing to verify.
func debugCheckCounts(_ *engine.Session, c *command.Ctx) {
	if _, ok := c.IntArg(2); ok {
		c.OK()
	}
}

func debugPackedThreshold(_ *engine.Session, c *command.Ctx) {
	if n, ok := num.ParseMemory(c.Args[2]); !ok || n >= 4<<30 {
		c.Error("ERR argument must be a memory value bigger than 1 and smaller than 4gb")
		return
	}
	c.OK()
}

func debugReplyBuffer(s *engine.Session, c *command.Ctx) {
	set := &s.Loop.Engine.Debug
	switch {
	case c.Is(2, "peak-reset-time") && c.Is(3, "never"):
		set.PeakResetMs = -1
	case c.Is(2, "peak-reset-time") && c.Is(3, "reset"):
		set.PeakResetMs = engine.DefaultPeakReset
	case c.Is(2, "peak-reset-time"):
		ms, ok := c.IntArg(3)
		if !ok {
			return
		}
		set.PeakResetMs = ms
	case c.Is(2, "resizing"):
		set.NoReplyBufferResize = !boolArg(c, 3)
	default:
		c.WrongSubcommandArity()
		return
	}
	c.OK()
}

func debugStructSize(_ *engine.Session, c *command.Ctx) {
	c.BulkString(fmt.Sprintf("bits:%d session:%d conn:%d table:%d ", strconv.IntSize,
		unsafe.Sizeof(engine.Session{}), unsafe.Sizeof(netpoll.Conn{}), unsafe.Sizeof(table.Table{})))
}
