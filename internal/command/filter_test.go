package command

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/base/budget"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
)

// numbered returns a command line that ends with the items 0 to n-1.
func numbered(command string, n int) []string {
	args := strings.Fields(command)
	for i := range n {
		args = append(args, strconv.Itoa(i))
	}
	return args
}

// parsed runs a command and returns its reply.
func (r *runner) parsed(args ...string) resp.Value {
	r.t.Helper()
	reply, err := resp.NewReader(strings.NewReader(r.do(args...))).Read()
	if err != nil {
		r.t.Fatal(err)
	}
	return reply
}

// TestBloomAnswers compares the replies with those of RedisBloom 8.8.
func TestBloomAnswers(t *testing.T) {
	r := newRunner(t)
	r.c.MustObey = true // a master's filter is not padded
	r.want("BF.RESERVE b 0.01 10", "+OK|")
	r.c.MustObey = false
	r.do(numbered("BF.MADD b", 100)...)
	for _, test := range []struct{ line, want string }{
		{"BF.DEBUG b", "*5|$7|size:99|" +
			"$71|bytes:16 bits:128 hashes:8 hashwidth:64 capacity:10 size:10 ratio:0.005|" +
			"$72|bytes:32 bits:256 hashes:9 hashwidth:64 capacity:20 size:20 ratio:0.0025|" +
			"$74|bytes:72 bits:576 hashes:10 hashwidth:64 capacity:40 size:40 ratio:0.00125|" +
			"$77|bytes:160 bits:1280 hashes:11 hashwidth:64 capacity:80 size:29 ratio:0.000625|"},
		{"BF.CARD b", ":99|"},
		{"BF.MEXISTS b 0 99 none", "*3|:1|:1|:0|"},
		{"BF.RESERVE b 0.01 10", "-ERR item exists|"},
		{"TYPE b", "+MBbloom--|"},
		{"BF.ADD new x", ":1|"},
		{"BF.INFO new", "*10|+Capacity|:100|+Size|:240|+Number of filters|:1|+Number of items inserted|:1|" +
			"+Expansion rate|:2|"},
		{"BF.INFO new size", "*1|:240|"},
		{"BF.INFO new other", "-Invalid information value|"},

		{"BF.INSERT fixed CAPACITY 3 NONSCALING ITEMS a b c", "*3|:1|:1|:1|"},
		{"BF.INSERT fixed ITEMS a b c d d", "*4|:0|:0|:0|-ERR non scaling filter is full|"},
		{"BF.INFO fixed expansion", "*1|$-1|"},

		{"BF.RESERVE x 1 10", "-ERR error rate must be in the range (0.000000, 1.000000)|"},
		{"BF.RESERVE x 0.1 0", "-ERR capacity must be in the range [1, 1073741824]|"},
		{"BF.RESERVE x 0.1 10 EXPANSION", "-ERR no expansion|"},
		{"BF.RESERVE x 0.1 10 NONSCALING EXPANSION 2", "-Nonscaling filters cannot expand|"},
		{"BF.INSERT x ERROR 2 ITEMS a", "-Bad error rate|"},
		{"BF.INSERT x NOCREATE ITEMS a", "-ERR not found|"},
		{"BF.INSERT x NOCREATE ITEMS", "-ERR wrong number of arguments for 'bf.insert' command|"},
		{"BF.CARD x", ":0|"},
		{"SET string a", "+OK|"},
		{"BF.EXISTS string a", ":0|"},
		{"BF.ADD string a", "-" + ErrWrongType + "|"},
	} {
		r.want(test.line, test.want)
	}
}

// TestCuckooAnswers compares the replies with those of RedisBloom 8.8.
func TestCuckooAnswers(t *testing.T) {
	r := newRunner(t)
	for options, want := range map[string]string{
		"64 BUCKETSIZE 1": "bktsize:1 buckets:64 items:1000 deletes:0 filters:18 max_iterations:20 expansion:1",
		"64 EXPANSION 2":  "bktsize:2 buckets:32 items:1000 deletes:0 filters:5 max_iterations:20 expansion:2",
		"256 BUCKETSIZE 4 MAXITERATIONS 500": "bktsize:4 buckets:64 items:1000 deletes:0 filters:4 " +
			"max_iterations:500 expansion:1",
	} {
		r.want("CF.RESERVE c "+options, "+OK|")
		r.do(numbered("CF.INSERT c ITEMS", 1000)...)
		if got := r.parsed("CF.DEBUG", "c").Str; got != want {
			t.Errorf("%s: got %s, want %s", options, got, want)
		}
		r.want("DEL c", ":1|")
	}
	for _, test := range []struct{ line, want string }{
		{"CF.ADD c x", ":1|"},
		{"CF.ADDNX c x", ":0|"},
		{"CF.INFO c", "*16|+Size|:1080|+Number of buckets|:512|+Number of filters|:1|+Number of items inserted|:1|" +
			"+Number of items deleted|:0|+Bucket size|:2|+Expansion rate|:1|+Max iterations|:20|"},
		{"CF.ADD c x", ":1|"},
		{"CF.COUNT c x", ":2|"},
		{"CF.DEL c x", ":1|"},
		{"CF.MEXISTS c x y", "*2|:1|:0|"},
		{"CF.DEL c x", ":1|"},
		{"CF.DEL c x", ":0|"},
		{"CF.SCANDUMP c 0", "*2|:0|$-1|"},
		{"TYPE c", "+MBbloomCF|"},

		{"CF.RESERVE fixed 4 EXPANSION 0", "+OK|"},
		{"CF.INSERT fixed ITEMS 1 2 3 4 5 6", "*6|:1|:1|:1|:1|:-1|:-1|"},
		{"CF.ADD fixed 5", "-Filter is full|"},

		{"CF.RESERVE x 3", "-Capacity must be in the range [2 * BUCKETSIZE, 1073741824]|"},
		{"CF.RESERVE x 10 BUCKETSIZE 256", "-BUCKETSIZE: value must be in the range [1, 255]|"},
		{"CF.DEL x a", "-Not found|"},
		{"CF.LOADCHUNK x 1 short", "-Invalid header|"},
	} {
		r.want(test.line, test.want)
	}
}

// TestFilterPayloads compares DUMP with payloads recorded from RedisBloom 8.8, and restores them.
func TestFilterPayloads(t *testing.T) {
	for commands, payload := range map[string]string{
		"BF.RESERVE f 0.1 1 NONSCALING; BF.ADD f 0": "\x07\x810\x16\xe5\xa2\x89\xbe\xf8\x04\x02\x01\x02\x01\x02\r\x02\x02" +
			"\x02\x01\x04\x9a\x99\x99\x99\x99\x99\xb9?\x02\x04\x04\x88\x16\x8a\xc5\x8c+\x13@\x02@@\x02\x00\x05\x08   " +
			"\x00\x00\x00\x00 \x02\x01\x00\x0c\x00\x90\x820F>PDI",
		"CF.RESERVE f 8 EXPANSION 2; CF.ADD f i0; CF.DEL f i0": "\x07\x810\x16\xe5\xa2\x89\x82\x14\x04\x02\x01\x02\x04" +
			"\x02\x00\x02\x01\x02\x02\x02\x14\x02\x02\x02\x04\x05\x08\x00\x00\x00\x00\x00\x00\x00\x00\x00\x0c\x00" +
			"\xe6\xcd\x8ax\x93\xc9\x9d\xd3",
	} {
		r := newRunner(t)
		for command := range strings.SplitSeq(commands, ";") {
			r.do(strings.Fields(command)...)
		}
		r.do("RESTORE", "restored", "0", payload)
		const footerSize = 10 // the footer has the RDB version, which differs
		for _, key := range []string{"f", "restored"} {
			got := r.parsed("DUMP", key).Str
			if len(got) != len(payload) || !strings.HasPrefix(got, payload[:len(payload)-footerSize]) {
				t.Errorf("%s: DUMP %s is %q, want %q", commands, key, got, payload)
			}
		}
	}
}

// A filter that is copied with SCANDUMP and LOADCHUNK, or with DUMP and RESTORE, is equal to the original.
func TestFilterCopies(t *testing.T) {
	for family, reserve := range map[string]string{"BF": "BF.RESERVE f 0.01 10", "CF": "CF.RESERVE f 8 EXPANSION 2"} {
		r := newRunner(t)
		r.want(reserve, "+OK|")
		r.do(numbered(family+".INSERT f ITEMS", 200)...)
		for reply := r.parsed(family+".SCANDUMP", "f", "0"); reply.Elems[0].Int != 0; {
			iterator := strconv.FormatInt(reply.Elems[0].Int, 10)
			r.do(family+".LOADCHUNK", "loaded", iterator, reply.Elems[1].Str)
			reply = r.parsed(family+".SCANDUMP", "f", iterator)
		}
		want := r.parsed("DUMP", "f").Str
		r.do("RESTORE", "restored", "0", want)
		r.do("COPY", "f", "copied")
		for _, key := range []string{"loaded", "restored", "copied"} {
			if got := r.parsed("DUMP", key).Str; got != want {
				t.Errorf("%s: the %s filter is %q, want %q", family, key, got, want)
			}
		}
	}
}

// replicate runs commands on master, and what master propagates on a replica with other defaults. It checks that the
// replica reports no error and ends up with the same value in the key f.
func replicate(t *testing.T, master *runner, commands ...[]string) (replica *runner) {
	t.Helper()
	replica = newRunner(t)
	replica.c.MustObey = true
	cfg := replica.c.Cfg
	cfg.BfErrorRate, cfg.BfInitialSize, cfg.BfExpansionFactor = 0.2, 7, 0
	cfg.CfBucketSize, cfg.CfMaxIterations, cfg.CfExpansionFactor, cfg.CfMaxExpansions = 100, 1, 0, 1
	master.c.W.Space().Hooks.Log = func(*keyspace.Worker, int, ...[]byte) {}
	for _, command := range commands {
		dirty := master.c.W.Dirty
		master.do(command...)
		propagated := master.c.Rewritten
		if len(propagated) == 0 && master.c.W.Dirty != dirty {
			propagated = [][][]byte{master.c.Args}
		}
		for _, argv := range propagated {
			if reply := replica.run(argv); replica.c.Errors != 0 {
				t.Fatalf("%s on the replica: %.100q", argv[0], reply)
			}
		}
	}
	if master.do("DUMP", "f") != replica.do("DUMP", "f") {
		t.Errorf("the replica has a different filter after %.3q", commands[0][:3])
	}
	return replica
}

func TestFiltersReplicateWithOtherDefaults(t *testing.T) {
	for _, create := range []string{
		"BF.ADD f a", "BF.MADD f a b", "BF.INSERT f CAPACITY 5 ITEMS a", "BF.RESERVE f 0.1 5",
		"BF.RESERVE f 0.1 5 EXPANSION 3", "BF.RESERVE f 0.1 5 NONSCALING",
		"CF.ADD f a", "CF.ADDNX f a", "CF.INSERTNX f CAPACITY 8 ITEMS a", "CF.RESERVE f 8",
		"CF.RESERVE f 8 EXPANSION 0",
	} {
		family := create[:2]
		replicate(t, newRunner(t), strings.Fields(create), numbered(family+".INSERT f CAPACITY 4 ITEMS", 120),
			[]string{family + ".ADD", "f", "last"})
	}
}

// A replica does not pad filters, so it receives the whole filter, with its expiry, when a padded sub-filter is added.
func TestPaddedFilterReplicates(t *testing.T) {
	master := newRunner(t)
	replica := replicate(t, master, strings.Fields("BF.RESERVE f 0.001 10"),
		strings.Fields("PEXPIREAT f 99999999999999"),
		numbered("BF.MADD f", 10), strings.Fields("BF.ADD f grows"), numbered("BF.MADD f", 5000))
	replica.want("PEXPIRETIME f", ":99999999999999|")
	master.want("BF.RESERVE new 0.001 10", "+OK|")
	replica.want("BF.RESERVE new 0.001 10", "+OK|")
	padded := master.parsed("BF.INFO", "new", "SIZE").Elems[0].Int
	plain := replica.parsed("BF.INFO", "new", "SIZE").Elems[0].Int
	if padded <= plain {
		t.Errorf("a client's filter has %d bytes, want more than the %d of a master's", padded, plain)
	}
}

func TestValkeyBloomIsRefused(t *testing.T) {
	got := newRunner(t).do("RESTORE", "f", "0", modulePayload("bloomfltr", 1, []byte("bits"), 1, 2))
	if !strings.HasPrefix(got, "-"+errBadData) || !strings.Contains(got, "valkey-bloom") {
		t.Errorf("RESTORE: %q, want an error that names valkey-bloom", got)
	}
}

// A replica has no limits, so it must not receive the items for which the master had no memory or time.
func TestFailedItemsAreNotPropagated(t *testing.T) {
	for _, commands := range [][][]string{
		{strings.Fields("BF.RESERVE f 0.0001 1000 EXPANSION 32768"), numbered("BF.MADD f", 1010)},
		{strings.Fields("CF.RESERVE f 2048 EXPANSION 32768"), numbered("CF.INSERT f ITEMS", 3000)},
		{strings.Fields("CF.RESERVE f 4"), line("CF.INSERT f ITEMS", "same", 14000, "")},
	} {
		master := newRunner(t)
		master.c.Cfg.Maxmemory = 32 << 20
		replicate(t, master, commands...)
		family := commands[0][0][:2]
		info := master.parsed(family+".INFO", "f")
		if items := info.Elems[7].Int; items == 0 || items >= int64(len(commands[1])-3) {
			t.Errorf("%s: %d items were added, want some but not all", commands[0], items)
		}
	}
}

func TestOversizedFiltersAreRefused(t *testing.T) {
	r := newRunner(t)
	tooLarge := "-" + budget.ErrMemory.Error() + "|"
	r.want("BF.RESERVE f 0.01 1000000000", tooLarge)
	r.want("BF.INSERT f CAPACITY 1000000000 ITEMS a", tooLarge)
	r.want("CF.RESERVE f 1000000000", tooLarge)
	r.want("CF.INSERT f CAPACITY 1000000000 ITEMS a", tooLarge)
	r.want("BF.RESERVE f 1e-300 1000000000", "-"+errFilterMemory+"|")
	r.want("EXISTS f", ":0|")
}

// Deleting the items of a cuckoo filter removes its sub-filters and releases their memory.
func TestCuckooShrinks(t *testing.T) {
	r := newRunner(t)
	r.want("CF.RESERVE f 256", "+OK|")
	empty := r.c.DB.Arena(r.c.Keys[0]).Used()
	r.do(numbered("CF.INSERT f ITEMS", 2000)...)
	for i := range 2000 {
		r.want(fmt.Sprint("CF.DEL f ", i), ":1|")
	}
	r.want("CF.COMPACT f", "+OK|")
	if got := r.parsed("CF.DEBUG", "f").Str; !strings.Contains(got, "items:0 deletes:0 filters:1 ") {
		t.Errorf("after deleting all items: %s", got)
	}
	if used := r.c.DB.Arena(r.c.Keys[0]).Used(); used > 2*empty {
		t.Errorf("%d bytes are in use, but %d were enough for the empty filter", used, empty)
	}
}

func TestFilterCommandsDoNotAllocate(t *testing.T) {
	r := newRunner(t)
	r.c.W.Space().Hooks.Notify = nil
	r.want("BF.RESERVE b 0.01 1000", "+OK|")
	r.want("CF.RESERVE c 1000", "+OK|")
	for _, command := range []string{"BF.ADD b", "BF.EXISTS b", "BF.MADD b", "CF.ADD c", "CF.EXISTS c", "CF.DEL c"} {
		argv := bytes.Fields([]byte(command + " item"))
		allocs := testing.AllocsPerRun(100, func() {
			argv[2][0]++
			r.run(argv)
		})
		if allocs != 0 {
			t.Errorf("%s allocates %v times", command, allocs)
		}
	}
}

// FuzzLoadChunk checks that no header or chunk makes a later command crash, and that the result can be saved and
// loaded.
func FuzzLoadChunk(f *testing.F) {
	seeds := newRunner(f)
	seeds.do(numbered("BF.INSERT b CAPACITY 2 ITEMS", 9)...)
	seeds.do(numbered("CF.INSERT c CAPACITY 4 ITEMS", 9)...)
	f.Add(false, seeds.parsed("BF.SCANDUMP", "b", "0").Elems[1].Str, int64(5), "data")
	f.Add(true, seeds.parsed("CF.SCANDUMP", "c", "0").Elems[1].Str, int64(5), "data")
	f.Fuzz(func(t *testing.T, isCuckoo bool, header string, iterator int64, chunk string) {
		r, family := newRunner(t), "BF"
		r.c.Cfg.Maxmemory = 1 << 20
		if isCuckoo {
			family = "CF"
		}
		if r.parsed(family+".LOADCHUNK", "f", "1", header).IsError() {
			r.want("EXISTS f", ":0|")
			return
		}
		r.do(family+".LOADCHUNK", "f", fmt.Sprint(iterator), chunk)
		r.do(family+".SCANDUMP", "f", fmt.Sprint(iterator))
		r.do(numbered(family+".INSERT f ITEMS", 20)...)
		r.do(numbered(family+".MEXISTS f", 20)...)
		r.do("CF.DEL", "f", "1")
		r.do("CF.COMPACT", "f")
		r.do(family+".DEBUG", "f")
		if reply := r.parsed("RESTORE", "copy", "0", r.parsed("DUMP", "f").Str); reply.IsError() {
			t.Errorf("RESTORE: %s", reply.Str)
		}
	})
}
