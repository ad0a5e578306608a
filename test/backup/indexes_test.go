package backup

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/oracle"
)

// documents returns the commands that create n hashes whose index is much larger than they are.
func documents(n int) (commands []string) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range n {
		command := fmt.Sprint("HSET d:", i, " t ")
		for range 40 {
			command += fmt.Sprintf("w%x,", random.Uint32())
		}
		commands = append(commands, command)
	}
	return commands
}

// A restored index covers keys that the restore does not write. The target lacks the memory for that from the start,
// or only after the check.
func TestRestoredIndexEvictsNothing(t *testing.T) {
	t.Parallel()
	s, v := newScript(t, format.Single), newViewer(t, oracle.Ours(t))
	s.log(format.Single, 1, append(documents(1000), "FT.CREATE i PREFIX 1 d: SCHEMA t TEXT SORTABLE")...)
	var live [][]string
	for _, command := range documents(10_000) {
		live = append(live, strings.Fields(command))
	}
	for ; len(live) > 0; live = live[1000:] {
		_, err := pipeline(v.c, live[:1000]...)
		check(t, err)
	}
	var used int
	_, err := fmt.Sscan(v.c.Info(t, "used_memory"), &used)
	check(t, err)
	admin := v.Client(t)
	limit := func(policy string) {
		pipeline(admin, []string{"CONFIG", "SET", "maxmemory", fmt.Sprint(used + 10<<20), "maxmemory-policy", policy})
	}
	restore := func(target string, flags ...string) error {
		_, err := s.do("restore", append(flags, "--on-conflict", "keep", "--target", target)...)
		return err
	}
	limit("allkeys-lru")
	wantRefusalWith(t, restore(v.Addr, "--dry-run"), "with the search indexes")
	wantRefusalWith(t, restore(v.Addr), "nothing was written")
	wantInfo(t, v.Server, "evicted_keys", "0")

	// The estimate is far too low if the documents in the backup are smaller than the live ones.
	small := newScript(t, format.Single)
	var commands []string
	for i := range 1000 {
		commands = append(commands, fmt.Sprint("HSET d:", i, " t word"))
	}
	small.log(format.Single, 1, append(commands, "FT.CREATE i PREFIX 1 d: SCHEMA t TEXT SORTABLE")...)
	_, err = small.do("restore", "--on-conflict", "keep", "--target", v.Addr)
	wantRefusalWith(t, err, "could evict keys")
	wantInfo(t, v.Server, "evicted_keys", "0")

	v.c.Must(t, "CONFIG", "SET", "maxmemory", "1gb")
	shrink := func() { limit("noeviction") }
	wantRefusalWith(t, restore(interceptingRelay(t, v.Addr, "SETNAME", shrink)), "dropped the new search index")
	v.want(t, "FT._LIST", "*[]")
	v.want(t, "DBSIZE", ":10000")

	v.c.Must(t, "CONFIG", "SET", "maxmemory", "1gb")
	check(t, restore(v.Addr))
	v.want(t, "FT.SEARCH i * LIMIT 0 0", "*[:10000]")
}
