package rollback

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/test/oracle"
	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

// deployments start a master that fails over to its one replica.
var deployments = map[string]func(t *testing.T, w *world.World, config ...string) *replicated.Set{
	"sentinel": func(t *testing.T, w *world.World, config ...string) *replicated.Set {
		set := start(t, w, 1, config...)
		set.StartSentinels(3)
		return set
	},
	"cluster": func(t *testing.T, w *world.World, config ...string) *replicated.Set {
		return startCluster(t, w, 1, config...).shard
	},
}

func shutDownWithoutSaving(n *world.Node) {
	n.Do("SHUTDOWN", "NOSAVE") // there is no reply
	n.AwaitExit()
}

var stops = map[string]func(*world.Node){
	"SIGTERM":         (*world.Node).Stop,
	"SHUTDOWN NOSAVE": shutDownWithoutSaving,
	"SIGKILL":         (*world.Node).Kill,
	"power failure":   (*world.Node).PowerOff,
}

// backUp returns a node's data files by name, and also the named ones.
func backUp(n *world.Node, also ...string) map[string]string {
	awaitAOF(n)
	n.Must("SAVE")
	files := map[string]string{}
	for _, name := range append(n.Glob("appendonlydir/*"), slices.Concat(also, []string{"dump.rdb"})...) {
		files[name] = n.ReadFile(name)
	}
	return files
}

func restore(n *world.Node, files map[string]string) {
	remove(n, "dump.rdb", "appendonlydir")
	for name, contents := range files {
		n.WriteFile(name, contents)
	}
}

// deleteByMistake removes the key of the tests, and lets the time pass in which an operator notices.
func deleteByMistake(master *world.Node) {
	master.Must("DEL", hashTag)
	time.Sleep(5 * time.Second)
}

func wantRestored(t *testing.T, set *replicated.Set) {
	t.Helper()
	time.Sleep(time.Minute)
	if set.AwaitEqualData() != set.Servers[0] {
		t.Error("the replica has taken over")
	}
	oracle.Want(t, set.Servers[0], "1", "EXISTS", hashTag)
}

func TestRestoreWins(t *testing.T) {
	t.Parallel()
	for deployment, deploy := range deployments {
		for name, stop := range stops {
			for _, config := range []string{"appendonly no", "appendonly yes", "appendonly yes\nappendfsync no", noSaving} {
				t.Run(fmt.Sprint(deployment, ", ", name, ", ", config), func(t *testing.T) {
					play(t, func(t *testing.T, w *world.World) {
						set := deploy(t, w, config)
						master := set.Servers[0]
						write(t, master, hashTag, 1)
						source := master
						if config == noSaving {
							source = set.Servers[1]
						}
						backup := backUp(source)
						deleteByMistake(master)
						stop(master)
						restore(master, backup)
						master.Start()
						wantRestored(t, set)
					})
				})
			}
		}
	}
}

// The backup includes the record of the replicas, which says that the master was running.
func TestRestoreOfWholeDirectory(t *testing.T) {
	t.Parallel()
	for name, stop := range stops {
		t.Run(name, func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				set := deployments["sentinel"](t, w, "appendonly yes")
				master := set.Servers[0]
				write(t, master, hashTag, 1)
				backup := backUp(master, "dump.rdb.state")
				deleteByMistake(master)
				stop(master)
				master.Remove("dump.rdb.state")
				restore(master, backup)
				master.Start()
				wantRestored(t, set)
			})
		})
	}
}

// The first backup turns out to be too old. The second one has a higher offset than the master has reached since.
func TestSecondRestore(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := deployments["sentinel"](t, w, "appendonly yes")
		master := set.Servers[0]
		older := backUp(master)
		master.Must("SET", hashTag, strings.Repeat("x", 100_000))
		newer := backUp(master)
		deleteByMistake(master)
		for _, backup := range []map[string]string{older, newer} {
			master.Kill()
			restore(master, backup)
			master.Start()
			write(t, master, "later", 1)
		}
		wantRestored(t, set)
	})
}

// The restored master is restarted again before its replica has synchronized, as when the AOF is turned back on.
func TestRestoreSurvivesCrash(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := deployments["sentinel"](t, w)
		master := set.Servers[0]
		write(t, master, hashTag, 1)
		backup := backUp(master)
		deleteByMistake(master)
		master.Kill()
		restore(master, backup)
		for _, uptime := range []time.Duration{0, 2 * time.Second} {
			master.Start()
			time.Sleep(uptime)
			master.Kill()
		}
		master.Start()
		wantRestored(t, set)
	})
}

func TestCommandIsRemovedFromAOF(t *testing.T) {
	t.Parallel()
	for _, keepRest := range []bool{false, true} {
		t.Run(fmt.Sprint("later writes stay: ", keepRest), func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				set := deployments["sentinel"](t, w, "appendonly yes")
				master := set.Servers[0]
				write(t, master, hashTag, 1)
				deleteByMistake(master)
				write(t, master, "later", 1)
				master.Kill()
				name := master.Glob("appendonlydir/*.incr.aof")[0]
				text, rest, _ := strings.Cut(master.ReadFile(name), "*2\r\n$3\r\nDEL\r\n$3\r\n{b}\r\n")
				if keepRest {
					text += rest
				}
				master.WriteFile(name, text)
				master.Start()
				wantRestored(t, set)
			})
		})
	}
}

func TestShutdownWithoutSavingReturnsToTheFile(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := deployments["sentinel"](t, w)
		master := set.Servers[0]
		write(t, master, hashTag, 1)
		master.Must("SAVE")
		deleteByMistake(master)
		master.Must("CONFIG", "SET", "save", "") // to protect the file
		shutDownWithoutSaving(master)
		master.Start()
		wantRestored(t, set)
	})
}

// If a failover discards what may have been a restore, that data is kept.
func TestDiscardedRestoreIsKept(t *testing.T) {
	t.Parallel()
	for name, restart := range map[string]func(set *replicated.Set, backup map[string]string){
		"looks like a crash": func(set *replicated.Set, _ map[string]string) { set.Servers[0].Kill() },
		"comes after the failover": func(set *replicated.Set, backup map[string]string) {
			set.Servers[0].Stop()
			restore(set.Servers[0], backup)
			set.AwaitFailover(set.Servers[0])
		},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				set := deployments["sentinel"](t, w)
				old := set.Servers[0]
				write(t, old, hashTag, 1)
				backup := backUp(old)
				deleteByMistake(old)
				restart(set, backup)
				old.Start()
				w.Await("the replica takes over", func() bool { return replicated.Follows(old, set.Servers[1]) })
				file := wantCopies(t, old, 1)[0]
				old.AwaitLog("A copy is kept as " + file)
				oracle.Want(t, openCopy(w, old, file), "1", "EXISTS", hashTag)
			})
		})
	}
}
