package rollback

import (
	"path"
	"strings"
	"testing"
	"time"

	"vermilion/internal/protocol/replication"
	"vermilion/test/oracle"
	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

// crash kills a master whose RDB file has the key "old", while its replica also has the key "new".
func crash(t *testing.T, master *world.Node) {
	t.Helper()
	write(t, master, "old", 1)
	oracle.Want(t, master, "OK", "SAVE")
	write(t, master, "new", 1)
	time.Sleep(recordDelay)
	master.Kill()
}

func TestYieldingEnds(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"REPLICAOF NO ONE", "CONFIG SET repl-rollback-protection no"} {
		t.Run(command, func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				set := start(t, w, 1)
				master, replica := set.Servers[0], set.Servers[1]
				imitateSentinel(t, replica)
				crash(t, master)
				master.Start()
				oracle.WantError(t, master, "MASTERDOWN", "SET", "k", "v") // it may arrive before the replica calls
				oracle.WantError(t, master, "MASTERDOWN", "GET", "old")
				oracle.WantError(t, master, "MASTERDOWN", "EVAL", "return", "0")
				oracle.WantError(t, master, "NOMASTERLINK", "SYNC")
				oracle.WantError(t, master, "ROLLBACK", "PING")
				oracle.Want(t, master, "OK", strings.Fields(command)...)
				write(t, master, "k", 1)
				wantCopies(t, replica, 1)
			})
		})
	}
}

func TestServiceResumesWithoutFailover(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1)
		master, replica := set.Servers[0], set.Servers[1]
		imitateSentinel(t, replica)
		crash(t, master)
		master.Start()
		started := time.Now()
		time.Sleep(replication.PingRefusalTime - time.Millisecond)
		oracle.WantError(t, master, "ROLLBACK", "PING")

		// Sentinels must see the master return well before it takes writes, or a late failover would discard them.
		time.Sleep(500 * time.Millisecond)
		oracle.WantError(t, master, "MASTERDOWN", "PING")
		oracle.WantError(t, master, "MASTERDOWN", "SET", "k", "v")
		time.Sleep(replication.FailoverTime - time.Since(started) - time.Millisecond)
		wantInfo(t, master, "repl_rollback_state", "yielding")
		time.Sleep(margin)
		wantInfo(t, master, "repl_rollback_state", "settled")
		write(t, master, "k", 1)
		wantCopies(t, replica, 1)
	})
}

func TestStrictMasterWaitsForItsReplica(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1, "repl-rollback-protection strict")
		master, replica := set.Servers[0], set.Servers[1]
		crash(t, master)
		replica.Stop()
		remove(master, "dump.rdb*")
		for range 2 { // the second start finds the files of the first
			startWith(master, "--appendonly", "yes")
			time.Sleep(2 * replication.MaxYieldTime)
			wantInfo(t, master, "repl_rollback_state", "checking")
			master.Kill()
		}
		master.Start()
		replica.Start()
		oracle.WantError(t, master, "MASTERDOWN", "SET", "k", "v")
		time.Sleep(2 * replication.MaxYieldTime)
		wantInfo(t, master, "repl_rollback_state", "yielding")
		oracle.Want(t, replica, "1", "EXISTS", "new")
		oracle.Want(t, master, "OK", "REPLICAOF", "NO", "ONE")
		write(t, master, "k", 1)
		wantCopies(t, replica, 1)
	})
}

func TestNoWaitAfterShutdown(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1, "repl-rollback-protection strict")
		master := set.Servers[0]
		time.Sleep(recordDelay)
		set.Servers[1].Kill()
		master.Stop()
		master.Start()
		wantInfo(t, master, "repl_rollback_state", "settled")
	})
}

// Clients have relied on what the master has acknowledged since its start.
func TestLateReplicaIsRolledBack(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1)
		master, replica := set.Servers[0], set.Servers[1]
		set.StartSentinels(3)
		crash(t, master)
		replica.Stop()
		master.Start()
		write(t, master, "order", 0)
		replica.Start()
		if set.AwaitEqualData() != master {
			t.Fatal("the replica has taken over")
		}
		oracle.Want(t, master, "1", "EXISTS", "order")
		wantCopies(t, replica, 1)
	})
}

func TestMasterYieldsOnlyToASuccessor(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*testing.T, *replicated.Set){
		"priority 0": func(t *testing.T, set *replicated.Set) {
			set.StartSentinels(3)
			oracle.Want(t, set.Servers[1], "OK", "CONFIG", "SET", "replica-priority", "0")
		},
		"Sentinels removed": func(t *testing.T, set *replicated.Set) {
			set.StartSentinels(3)
			for _, n := range set.Sentinels {
				n.Must("SENTINEL", "REMOVE", replicated.MasterName)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				set := start(t, w, 1)
				prepare(t, set)
				crash(t, set.Servers[0])
				set.Servers[0].Start()
				oracle.Want(t, set.Servers[0], "OK", "SET", "k", "v")
			})
		})
	}
}

func TestCacheRestartsEmpty(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		master := startServer(w, "master", noSaving)
		write(t, master, "revoked", 0)
		replica := startServer(w, "replica", noSaving, replicated.ReplicaOf(master))
		set := replicated.Of(t, w, master, replica)
		set.StartSentinels(3)
		master.Must("FLUSHALL")
		replica.Stop()
		master.Stop()
		replica.Start()
		time.Sleep(margin) // the Sentinels connect
		master.Start()
		oracle.Want(t, set.AwaitEqualData(), "0", "DBSIZE")
	})
}

func TestPromotedCacheRestartsEmpty(t *testing.T) {
	t.Parallel()
	for name, deploy := range deployments {
		t.Run(name, func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				set := deploy(t, w, noSaving)
				master, replica := set.Servers[0], set.Servers[1]
				replica.ReadFile("dump.rdb")
				master.Kill()
				replica.AwaitInfo("role", "master")
				w.Await("the file is gone", func() bool { return len(replica.Glob("dump.rdb")) == 0 })
			})
		})
	}
}

// A shutdown loses as much of a cache as a crash.
func TestCacheYieldsAfterShutdown(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1, noSaving)
		master := set.Servers[0]
		set.StartSentinels(3)
		oracle.Want(t, master, "OK", "SAVE")
		write(t, master, "k", 1)
		master.Stop()
		master.Start()
		oracle.Want(t, set.AwaitEqualData(), "1", "EXISTS", "k")
	})
}

// A master with an intact AOF has lost nothing, however many messages followed its last write.
func TestMasterWithAllWritesStays(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1, "appendonly yes", "appendfsync always")
		master, replica := set.Servers[0], set.Servers[1]
		imitateSentinel(t, replica)
		for _, command := range []string{"PING", "BGREWRITEAOF", "FLUSHALL"} {
			write(t, master, "a", 1)
			c := master.Client()
			c.Must(t, command)
			awaitAOF(master)
			c.Must(t, "PUBLISH", "channel", "message")
			c.Must(t, "WAIT", "1", "0")
			master.Kill()
			master.Start()
			write(t, master, "b", 1)
			wantCopies(t, replica, 0)
		}
	})
}

func TestCrashLoopStillYields(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1)
		master := set.Servers[0]
		imitateSentinel(t, set.Servers[1])
		oracle.Want(t, master, "OK", "SET", "expiring", "value", "PX", "1000")
		crash(t, master)
		for range 3 {
			master.Start()
			oracle.WantError(t, master, "MASTERDOWN", "SET", "k", "v")
			master.Stop() // as by a liveness probe
		}
	})
}

func TestRedisBehavior(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1)
		imitateSentinel(t, set.Servers[1])
		crash(t, set.Servers[0])
		oracle.Want(t, set.Servers[1], "OK", "CONFIG", "SET", "repl-rollback-protection", "no")
		wantInfo(t, set.Servers[1], "repl_rollback_state", "off") // Sentinel relies on it
		startWith(set.Servers[0], "--repl-rollback-protection", "no")
		write(t, set.Servers[0], "k", 1)
		oracle.Want(t, set.Servers[1], "0", "EXISTS", "new")
		wantCopies(t, set.Servers[1], 0)
	})
}

// A replica's offset says nothing about the writes that it has dropped.
func TestMasterDoesNotYieldToAnIncompleteReplica(t *testing.T) {
	t.Parallel()
	for config, command := range map[string]string{
		`rename-command HSET ""`:      "PING",
		"replica-read-only no":        "DEL hash",
		"replica-ignore-maxmemory no": "CONFIG SET maxmemory-policy allkeys-random maxmemory 1",
	} {
		t.Run(config, func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				master := startServer(w, "master")
				replica := startServer(w, "replica", replicated.ReplicaOf(master), config)
				replicated.Of(t, w, master, replica).AwaitMaster()
				imitateSentinel(t, replica)
				oracle.Want(t, master, "1", "HSET", "hash", "f", "v")
				c := replica.Client()
				replicate := func(key string) { // without WAIT, because a replica that has failed confirms nothing
					master.Must("SET", key, "value")
					w.Await("the replica has "+key, func() bool { return string(c.Must(t, "EXISTS", key).Text) == "1" })
				}
				replicate("old")
				c.Must(t, strings.Fields(command)...)
				w.Await("the replica lacks the key", func() bool {
					return string(c.Must(t, "TYPE", "hash").Text) == "none"
				})
				c.Must(t, "CONFIG", "SET", "maxmemory", "0")
				master.Must("SAVE")
				replicate("new")
				time.Sleep(recordDelay)
				master.Kill()
				master.Start()
				oracle.Want(t, master, "1", "EXISTS", "hash")
				write(t, master, "later", 1)
				wantCopies(t, replica, 1)
			})
		})
	}
}

func TestRecordOfReplicasSurvivesDiskErrors(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		master := startServer(w, "master")
		const record = "dump.rdb.state"
		check(t, master.Disk().Mkdir(path.Join(world.Dir, record), 0o700)) // makes writes fail
		replica := startServer(w, "replica", replicated.ReplicaOf(master))
		imitateSentinel(t, replica)
		write(t, master, "k", 1)
		time.Sleep(2 * time.Second) // for the cron to try
		master.Remove(record)
		time.Sleep(time.Second) // for the next attempt
		crash(t, master)
		master.Start()
		oracle.WantError(t, master, "MASTERDOWN", "SET", "k", "v")
	})
}

// For some seconds after the failover, the Sentinels list the former master as a replica although it is none yet.
func TestNoFailoverBackToEmptyMaster(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1)
		master, replica := set.Servers[0], set.Servers[1]
		set.StartSentinels(3)
		sentinel := set.Sentinels[0]
		crash(t, master)
		remove(master, "dump.rdb*")
		master.Start()
		w.Await("the replica takes over", func() bool { return set.MasterOf(sentinel) == replica })
		w.Await("the former master takes over again", func() bool {
			reply, err := sentinel.Do("SENTINEL", "FAILOVER", replicated.MasterName)
			return err == nil && string(reply.Text) == "OK"
		})
		master.AwaitInfo("repl_rollback_state", "settled")
		oracle.Want(t, master, "2", "EXISTS", "old", "new")
	})
}

// An offset beyond what a restarted master has loaded is no evidence of lost writes, because it counts pings too.
func TestReaderCannotMakeMasterYield(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1)
		master, replica := set.Servers[0], set.Servers[1]
		crash(t, master)
		id := replica.Info("master_replid")
		replica.Kill()
		master.Start()
		imitateSentinel(t, master)
		reader := master.Client()
		reader.Must(t, "REPLCONF", "listening-port", "1")
		check(t, reader.Send("PSYNC", id, "1000000000"))
		oracle.Want(t, master, "OK", "SET", "k", "v")
	})
}
