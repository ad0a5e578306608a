package backup

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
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

// A restored index covers keys that the restore does not write. The target lacks the memory for that.
func TestRestoredIndexDoesNotFit(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1, append(documents(1), "FT.CREATE i PREFIX 1 d: SCHEMA t TEXT SORTABLE")...)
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
		v.c.Must(t, "CONFIG", "SET", "maxmemory", fmt.Sprint(used+4<<20))
		restore := func(target string) error {
			_, err := s.do("restore", "--on-conflict", "keep", "--target", target)
			return err
		}
		wantRefusalWith(t, restore(v.Addr), "out of memory")
		oracle.Want(t, v.c, "", "FT._LIST")

		v.c.Must(t, "CONFIG", "SET", "maxmemory", "1gb")
		check(t, restore(v.Addr))
		oracle.Want(t, v.c, "10000", "FT.SEARCH", "i", "*", "LIMIT", "0", "0")
	})
}
