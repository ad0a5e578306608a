package cgroup

import (
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/memory"
	"vermilion/test/oracle"
)

// fill sends a command with new keys until the server refuses it, and returns how often it has succeeded.
func fill(t *testing.T, c *oracle.Client, command func(id string) []string) (written int) {
	t.Helper()
	const batch = 50
	for id, refused := 0, false; !refused; {
		var pipeline []byte
		for range batch {
			id++
			pipeline = oracle.AppendCommand(pipeline, command(strconv.Itoa(id))...)
		}
		if err := c.Write(pipeline); err != nil {
			t.Fatal(err)
		}
		for range batch {
			switch reply, err := c.Read(); {
			case err != nil:
				t.Fatalf("after %d writes: %v", written, err)
			case reply.IsErrorWith("near the limit of the machine or container"):
				refused = true
			case reply.IsError():
				t.Fatal(reply)
			default:
				written++
			}
		}
	}
	return written
}

func TestWithoutMaxmemory(t *testing.T) {
	const capacity = 200 * mib
	text := strings.Repeat("x", 1_000_000)
	for name, command := range map[string]func(id string) []string{
		"small strings": func(id string) []string { return []string{"SET", id, text[:100], "EX", "9999"} },
		"large strings": func(id string) []string { return []string{"SET", id, text} },
		"labels":        func(id string) []string { return []string{"TS.CREATE", id, "LABELS", "id", id + text[:4000]} },
		"indexed":       func(id string) []string { return []string{"HSET", id, "body", "a" + id + " " + text[:300]} },
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t, capacity)
			s := g.start(t, "--save", "3600 1")
			c := s.Client(t)
			c.Must(t, "FT.CREATE", "index", "SCHEMA", "body", "TEXT")
			written := fill(t, c, command)
			if used := c.InfoInt(t, "used_memory"); used < capacity*2/3 {
				t.Errorf("writes are refused at %d MiB", used/mib)
			}
			oracle.Want(t, c, strconv.Itoa(written), "DBSIZE")
			oracle.Want(t, c, "OK", "SAVE")
			oracle.Eventually(t, "the log says why", func() bool {
				return strings.Contains(s.Log.String(), "the kernel would kill it at 200 MiB")
			})
			g.setLimit(t, 2*capacity)
			c.AwaitAccepted(t, "OOM", command("more")...)
		})
	}
}

func TestCacheWithoutMaxmemory(t *testing.T) {
	const capacity, valueSize = 200 * mib, 10_000
	c := newGroup(t, capacity).start(t, "--maxmemory-policy", "allkeys-lru").Client(t)
	value := strings.Repeat("x", valueSize)
	for i := range 3 * capacity / valueSize {
		c.Must(t, "SET", strconv.Itoa(i), value)
	}
	used := c.InfoInt(t, "used_memory")
	if needed := memory.NewLimit(memory.Settings{Maxmemory: uint64(used)}).Needed(); needed < capacity*9/10 {
		t.Errorf("the cache holds %d MiB, for which the sizing rule asks only %d", used/mib, needed/mib)
	}
}

func TestStalledReplica(t *testing.T) {
	s := newGroup(t, 200*mib).start(t, "--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru")
	replica := oracle.Start(t, oracle.Ours(t), oracle.Options{TCP: true, Args: []string{"--replicaof", s.HostPort()}})
	oracle.AwaitPart(t, replica.Client(t), "master_link_status:up", "INFO")
	replica.Pause(t)
	defer replica.Resume()
	c, value := s.Client(t), strings.Repeat("x", mib)
	for i := range 400 {
		c.Must(t, "SET", strconv.Itoa(i%80), value)
	}
	oracle.WantPart(t, c, "connected_slaves:0", "INFO")
	oracle.Want(t, c, "80", "DBSIZE")
}
