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
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/persist/digest"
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

// debugCommands lists the DEBUG subcommands with their minimum and maximum argument counts (-1 for no limit). They are
// not in the command table, because Redis treats DEBUG as a single command. All run with the gate held exclusively.
func (a *Admin) debugCommands() []debugSubcommand {
	return []debugSubcommand{
		{"allocsize-slots-assert", 1, 1, debugAssertNoOp},
		{"keysizes-hist-assert", 1, 1, debugAssertNoOp},
		{"aof-flush-sleep", 1, 1, func(s *engine.Session, c *command.Ctx) {
			if us, ok := c.IntArg(2); ok {
				a.engine.Debug.AOFFlushSleep = us
				c.OK()
			}
		}},
		{"assert", 0, -1, func(*engine.Session, *command.Ctx) { panic(engine.Assertion("DEBUG ASSERT called")) }},
		{"change-repl-id", 0, 0, debugChangeReplID},
		{"close-cluster-link-on-packet-drop", 1, 1, a.membership.DebugCloseOnDrop},
		{"clusterlink", 3, 3, a.membership.DebugClusterLink},
		{"config-rewrite-force-all", 0, 0, a.debugRewriteAll},
		{"delay-rdb-client-free-seconds", 1, 1, func(s *engine.Session, c *command.Ctx) {
			if seconds, ok := c.IntArg(2); ok {
				a.engine.Debug.BacklogGraceSec = seconds
				c.OK()
			}
		}},
		{"digest", 0, 0, requireData(withoutSession(debug.Digest))},
		{"digest-state", 0, -1, requireData(debugDigestState)},
		{"digest-value", 0, -1, requireData(withoutSession(debug.DigestValue))},
		{"drop-cluster-packet-filter", 1, 1, a.membership.DebugDropPackets},
		{"error", 1, 1, withoutSession(debug.Error)},
		{"help", 0, 0, debugHelp},
		{"htstats", 1, 1, requireData(withoutSession(debug.HTStats))},
		{"htstats-key", 1, 1, requireData(withoutSession(debug.HTStatsKey))},
		{"internal_secret", 0, 0, a.membership.DebugSecret},
		{"listpack", 1, 1, requireData(withoutSession(debug.Listpack))},
		{"loadaof", 0, 0, requireData(a.debugLoadAOF)},
		{"log", 1, 1, debugLog},
		{"object", 1, 1, requireData(withoutSession(debug.Object))},
		{"panic", 0, -1, func(*engine.Session, *command.Ctx) {
			panic(fmt.Sprintf("DEBUG PANIC called at Unix time %d", time.Now().Unix()))
		}},
		{"pause-after-fork", 1, 1, func(s *engine.Session, c *command.Ctx) {
			a.suspendAt(engine.SnapshotBegun, boolArg(c, 2))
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
			a.engine.Debug.AllowExpired = boolArg(c, 2)
			a.engine.ApplyExpiryMode()
			c.OK()
		}},
		{"set-disable-deny-scripts", 1, 1, func(s *engine.Session, c *command.Ctx) {
			a.scripts.AllowAll = c.Is(2, "1")
			c.OK()
		}},
		{"set-skip-checksum-validation", 1, 1, func(s *engine.Session, c *command.Ctx) {
			a.engine.Payloads.SkipChecksum = c.Is(2, "1")
			c.OK()
		}},
		{"sleep", 1, 1, debugSleep},
		{"slotmigration", 2, 2, a.debugSlotMigration},
		{"spread-clients", 1, 1, func(s *engine.Session, c *command.Ctx) {
			active := 1
			if boolArg(c, 2) {
				active = len(a.engine.Loops)
			}
			a.engine.Poll.SetActive(active)
			c.OK()
		}},
		{"structsize", 0, 0, debugStructSize},
		{"sync-counts", 0, 0, debugSyncCounts},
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
		"ALLOCSIZE-SLOTS-ASSERT <0|1>", "No effect; slot memory is measured on demand.",
		"KEYSIZES-HIST-ASSERT <0|1>", "No effect; key size histograms are computed on demand.",
		"AOF-FLUSH-SLEEP <microseconds>", "Sleep before each write to the append-only file.",
		"ASSERT", "Crash the server with a failed assertion.",
		"CHANGE-REPL-ID", "Generate a new replication ID.",
		"CLOSE-CLUSTER-LINK-ON-PACKET-DROP <0|1>",
		"Close the cluster link when DROP-CLUSTER-PACKET-FILTER drops a packet.",
		"CLUSTERLINK KILL <TO|FROM|ALL> <id>", "Close the cluster bus links to a node, from it, or both.",
		"CONFIG-REWRITE-FORCE-ALL", "Like CONFIG REWRITE, but also write parameters that have their default value.",
		"DELAY-RDB-CLIENT-FREE-SECONDS <seconds>",
		"Set how long the replication stream is kept for a replica that has received its snapshot but has not"+
			" yet requested the stream.",
		"DIGEST", "Return an order-independent checksum of the data set.",
		"DIGEST-STATE [<key> ...]",
		"Return the checksum that the nodes of a Raft group compare, of the data set or of each given key.",
		"DIGEST-VALUE <key> [<key> ...]", "Return a checksum of each given key's value.",
		"DIVERGE <key> [<value>]",
		"In a Raft group, set or delete a key on this node alone, so that its data differs from the others'.",
		"DROP-CLUSTER-PACKET-FILTER <packet-type>",
		"Drop cluster bus packets of the given type number; -1 drops none and -2 drops all.",
		"ERROR <string>", "Reply with the given error.",
		"HTSTATS <dbid>", "Return hash table statistics of a database.",
		"HTSTATS-KEY <key>", "Return hash table statistics of a key's value.",
		"INTERNAL_SECRET", "Return a checksum of the secret shared by the cluster nodes.",
		"LISTPACK <key>", "Print the elements of a listpack on the server's standard output.",
		"LOADAOF", "Replace the data set with the contents of the append-only file.",
		"LOG <message>", "Write a message to the server log.",
		"OBJECT <key>", "Return low-level information about a key's value.",
		"PANIC", "Crash the server with a panic.",
		"PAUSE-AFTER-FORK <0|1>", "Stop the process after a snapshot for replicas has started.",
		"PAUSE-CRON <0|1>", "Pause or resume the periodic background tasks.",
		"POPULATE <count> [<prefix>] [<size>]",
		"Create string keys <prefix>:0, <prefix>:1 and so on, skipping keys that exist.",
		"PROTOCOL <type>",
		"Reply with a sample value of a type: string, integer, double, bignum, null, array, set, map, attrib,"+
			" push, verbatim, true, false.",
		"QUICKLIST-PACKED-THRESHOLD <size>", "No effect; list elements of all sizes are stored in the same way.",
		"RELOAD [MERGE] [NOFLUSH] [NOSAVE]",
		"Save the RDB file and load it again. NOFLUSH keeps the existing keys, NOSAVE skips the save, and "+
			"MERGE lets keys in the file replace existing keys.",
		"REPL-PAUSE <CLEAR|AFTER-FORK|BEFORE-RDB-CHANNEL|ON-STREAMING-REPL-BUF>",
		"Stop the process at a stage of a full synchronization. CLEAR cancels this.",
		"REPLICATE <command> [<arg> ...]",
		"Send a command to all replicas without running it here, so that their data diverges.",
		"REPLYBUFFER PEAK-RESET-TIME <NEVER|RESET|ms>",
		"Set the interval after which a client's peak reply size is reset.",
		"REPLYBUFFER RESIZING <0|1>", "Enable or disable the resizing of reply buffers.",
		"SEGFAULT", "Crash the server with an invalid memory access.",
		"SET-ACTIVE-EXPIRE <0|1>", "Enable or disable active expiration.",
		"SET-ALLOW-ACCESS-EXPIRED <0|1>", "Let commands access expired keys and fields.",
		"SET-SKIP-CHECKSUM-VALIDATION <0|1>", "Skip checksum validation of RDB files and RESTORE payloads.",
		"SLEEP <seconds>", "Block the whole server for the given time.",
		"SLOTMIGRATION PREVENT-PAUSE <0|1>", "Hold outgoing slot migrations just before writes are paused.",
		"SLOTMIGRATION PREVENT-FAILOVER <0|1>",
		"Hold outgoing slot migrations during the write pause, until it times out.",
		"SPREAD-CLIENTS <0|1>",
		"Serve clients on all event loops (1) or only on the first (0), until the load balancer changes this.",
		"STRUCTSIZE", "Return the sizes of some internal structures.",
		"SYNC-COUNTS", "Return how often the threads have synchronized with each other.")
}

// debugDigestState implements DEBUG DIGEST-STATE [key ...]. The digest of a missing key is all zeros.
func debugDigestState(s *engine.Session, c *command.Ctx) {
	if len(c.Args) == 2 {
		c.Status(digest.OfDataset(c.W, s.Loop.Engine.Hooks.Sections.Commands()).String())
		return
	}
	c.Array(len(c.Args) - 2)
	for _, name := range c.Args[2:] {
		c.Status(digest.OfKey(c.DB, c.W.Space().Key(name)).String())
	}
}

// debugSyncCounts implements DEBUG SYNC-COUNTS. CONFIG RESETSTAT resets all counts except gate-closures.
func debugSyncCounts(_ *engine.Session, c *command.Ctx) {
	var totals keyspace.Stats
	c.W.VisitAll(func(w *keyspace.Worker) { totals.Add(&w.Stats) })
	counts := []struct {
		name  string
		value int64
	}{
		{"stripe-locks", totals.StripeLocks},
		{"log-commits", totals.Commits},
		{"memory-measurements", totals.MemoryMeasurements},
		{"gate-closures", c.W.Space().GateClosures()},
	}
	c.Map(len(counts))
	for _, count := range counts {
		c.BulkString(count.name)
		c.Int(count.value)
	}
}

// debugReload implements DEBUG RELOAD [MERGE] [NOFLUSH] [NOSAVE].
func (a *Admin) debugReload(s *engine.Session, c *command.Ctx) {
	save := true
	flush := true
	merge := false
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
	if err := a.persist.Reload(c.W, save, flush, merge); err != nil {
		c.Error(err.Error())
		return
	}
	c.OK()
}

func (a *Admin) debugLoadAOF(s *engine.Session, c *command.Ctx) {
	if a.persist.ReloadAOF(c.W) != nil {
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
	s.Loop.Engine.Changes.ResetHistory()
	c.OK()
}

// debugReplicate implements DEBUG REPLICATE. It has no effect on a replica, which only forwards its master's stream.
func debugReplicate(s *engine.Session, c *command.Ctx) {
	s.Loop.Engine.Changes.ReplicateUnchecked(-1, c.Args[2:]...)
	c.OK()
}

// suspendAt sets whether the process suspends itself with SIGSTOP at a given stage of a full synchronization.
func (a *Admin) suspendAt(m engine.SyncStage, on bool) {
	if on {
		a.engine.Debug.SuspendAt.Or(uint32(m))
	} else {
		a.engine.Debug.SuspendAt.And(^uint32(m))
	}
}

func (a *Admin) debugReplPause(_ *engine.Session, c *command.Ctx) {
	switch {
	case c.Is(2, "clear"):
		a.engine.Debug.SuspendAt.Store(0)
	case c.Is(2, "after-fork"):
		a.suspendAt(engine.SnapshotBegun, true)
	case c.Is(2, "before-rdb-channel"):
		a.suspendAt(engine.BeforeSnapshot, true)
	case c.Is(2, "on-streaming-repl-buf"):
		a.suspendAt(engine.ApplyingBufferedStream, true)
	default:
		c.WrongSubcommandArity()
		return
	}
	c.OK()
}

func (a *Admin) debugSlotMigration(_ *engine.Session, c *command.Ctx) {
	switch {
	case c.Is(2, "prevent-pause"):
		a.engine.Debug.HoldMigrationBeforePause = boolArg(c, 3)
	case c.Is(2, "prevent-failover"):
		a.engine.Debug.HoldMigrationBeforeCutover = boolArg(c, 3)
	default:
		c.WrongSubcommandArity()
		return
	}
	c.OK()
}

func (a *Admin) debugRewriteAll(s *engine.Session, c *command.Ctx) {
	if c.Cfg.ConfigFile == "" {
		// the error that Redis reports without a config file
		c.Error("ERR CONFIG-REWRITE-FORCE-ALL failed: Bad address")
		return
	}
	a.replaceFile(s, c, func() error { return a.rewriteConfig(true) }, func(err error) string {
		return "ERR CONFIG-REWRITE-FORCE-ALL failed: " + err.Error()
	})
}

// debugAssertNoOp implements the subcommands with which Redis verifies its incrementally maintained statistics. This
// server computes those statistics on demand, so there is nothing to verify.
func debugAssertNoOp(_ *engine.Session, c *command.Ctx) {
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
	settings := &s.Loop.Engine.Debug
	switch {
	case c.Is(2, "peak-reset-time") && c.Is(3, "never"):
		settings.PeakResetMs = -1
	case c.Is(2, "peak-reset-time") && c.Is(3, "reset"):
		settings.PeakResetMs = engine.DefaultPeakReset
	case c.Is(2, "peak-reset-time"):
		ms, ok := c.IntArg(3)
		if !ok {
			return
		}
		settings.PeakResetMs = ms
	case c.Is(2, "resizing"):
		settings.NoReplyBufferResize = !boolArg(c, 3)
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
