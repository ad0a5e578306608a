package migrate

import (
	"bytes"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// An AOF cannot administer the target, or make it send data elsewhere.
func TestForgedFile(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		target, thief := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		migrate := "MIGRATE " + thief[0].HostPort() + " secret 0 5000 COPY"
		for _, c := range []struct {
			lines   []string
			problem string
		}{
			{[]string{"ACL SETUSER thief on nopass +@all"}, "acl|setuser cannot be replayed"},
			{[]string{"MULTI", "ACL SETUSER thief on nopass +@all", "EXEC"}, "acl|setuser cannot be replayed"},
			{[]string{migrate}, "migrate cannot be replayed"},
			{[]string{"EVAL redis.call(unpack(ARGV)) 0 " + migrate}, "scripts cannot be replayed"},
		} {
			path := aofOf(t, nil, slices.Concat([]string{"SET secret 1"}, c.lines, []string{"SET after 1"})...)
			start(t, "--flush", "--dry-run", path, target.address()).wantProblems(c.problem)
			start(t, "--flush", path, target.address()).wantProblems(c.problem)
			if users := target[0].Client(t).Must(t, "ACL", "USERS"); len(users.Elems) != 1 {
				t.Errorf("%q has created a user", c.lines)
			}
			if got := thief.session(t).run(t, "DBSIZE"); !slices.Equal(got, target.session(t).run(t, "EXISTS absent")) {
				t.Errorf("%q has sent a key away", c.lines)
			}
			target[0].Client(t).Must(t, "RENAME", "after", "migrated")
		}
	})
}

// The checksum of the file is right, and Redis would accept the value unchecked.
func TestDamagedListpack(t *testing.T) {
	t.Parallel()
	pack := listpack.Append(listpack.Append(listpack.New(nil), []byte("field")), []byte("value"))
	pack[bytes.Index(pack, []byte("field"))-1] += 40 // the length now points beyond the end
	path := rdbOf(t, func(w *rdb.Writer) {
		w.Key(rdb.NewKey([]byte("damaged"), rdb.TypeHashListpack))
		w.String(pack)
	})
	tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
		start(t, path, serve(t, bin).address()).wantProblems(`"damaged" was not copied`)
	})
}

// Whatever is wrong with an RDB file or an AOF, the tools that read it end in an orderly way.
func TestMutatedFiles(t *testing.T) {
	t.Parallel()
	files := sampleFiles(t)
	target := serve(t, tooltest.Ours(t))
	for seed := range campaign.Seeds(t, 300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		data, checker := slices.Clone(files[seed%2]), []string{"redis-check-rdb", "redis-check-aof"}[seed%2]
		for range 1 + rng.IntN(8) {
			i := rng.IntN(len(data))
			for data[i] == 0 { // most of the file is the empty counters of sketches
				i = rng.IntN(len(data))
			}
			if seed%2 == 0 {
				data[i] = byte(rng.IntN(256))
			} else if !strings.Contains("*$\r\n", string(data[i])) { // most commands should remain readable
				data[i] = "0129-x"[rng.IntN(6)]
			}
		}
		path := aofOf(t, data)
		for _, cmd := range []*exec.Cmd{
			oracle.ToolCommand(t, checker, path),
			oracle.ToolCommand(t, "redis-migrate", "--flush", "--dry-run", path, target.address()),
			oracle.ToolCommand(t, "redis-migrate", "--flush", path, target.address()),
		} {
			out, _ := cmd.CombinedOutput() // the exit code is checked below
			if code := cmd.ProcessState.ExitCode(); code != 0 && code != 1 && code != 3 {
				t.Fatalf("%q exits with %d:\n%s", cmd.Args, code, out)
			}
		}
	}
}

// sampleFiles returns an RDB file without compression or checksum, and an AOF. Both have values of all types.
func sampleFiles(t *testing.T) [2][]byte {
	source := serve(t, tooltest.Ours(t), "--appendonly", "yes", "--appendfsync", "always", "--rdbcompression", "no",
		"--rdbchecksum", "no")
	s := source.session(t)
	for _, c := range typeCases {
		s.run(t, c.script(c.create, 0))
	}
	s.run(t, "FT.CREATE index SCHEMA a TEXT; FT.ALTER index SCHEMA ADD b TAG")
	return [2][]byte{source[0].Save(), source[0].ReadFile("appendonlydir/appendonly.aof.1.incr.aof")}
}
