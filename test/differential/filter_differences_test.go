package differential

import (
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// This file has the tests of the intentional differences in Bloom and cuckoo filters; see differences_test.go.

// wantPrefixes sends commands to Vermilion. Each command line is followed by the beginning of its expected reply.
func wantPrefixes(t *testing.T, dialog ...string) {
	t.Helper()
	c := dialOurs(t)
	for i := 0; i < len(dialog); i += 2 {
		r, err := c.Do(strings.Fields(dialog[i])...)
		if err != nil || !strings.HasPrefix(r.String(), dialog[i+1]) {
			t.Errorf("%s: got %s, %v, want %s", dialog[i], r, err, dialog[i+1])
		}
	}
}

// A filter is limited to 4 GiB, and a new one also to the memory limit of a command.
func TestDiffFilterSize(t *testing.T) {
	wantPrefixes(t,
		"BF.RESERVE a 0.000001 300000000", "-ERR command needs too much memory",
		"BF.RESERVE a 1e-30 1000000000", "-ERR Insufficient memory to create filter")
}

// COPY works on filters. In Redis it fails, because the module does not implement the copy callback.
func TestDiffFilterCopy(t *testing.T) {
	wantPrefixes(t, "BF.ADD a x", ":1", "COPY a b", ":1", "CF.ADD c x", ":1", "COPY c d", ":1")
}

// A filter that is replayed from the append-only file keeps its settings, even if the defaults have changed.
func TestDiffFilterPropagation(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "CONFIG", "SET", "appendonly", "yes")
	oracle.Eventually(t, "the AOF rewrite", func() bool {
		info := string(c.Must(t, "INFO", "persistence").Text)
		return strings.Contains(info, "aof_rewrite_in_progress:0") && strings.Contains(info, "aof_rewrite_scheduled:0")
	})
	c.Must(t, "BF.ADD", "a", "x")
	c.Must(t, "CF.ADD", "b", "x")
	c.Must(t, "CF.LOADCHUNK", "b", "5", "data")
	want := c.Must(t, "DEBUG", "DIGEST").String()
	c.Must(t, "CONFIG", "SET", "bf-initial-size", "7", "cf-bucket-size", "7")
	c.Must(t, "DEBUG", "LOADAOF")
	if got := c.Must(t, "DEBUG", "DIGEST").String(); got != want {
		t.Errorf("the digest is %s after loading the AOF, want %s", got, want)
	}
}

// Commands that modify a filter need write permissions, and every command is either in @fast or in @slow.
func TestDiffFilterPermissions(t *testing.T) {
	wantPrefixes(t,
		"ACL SETUSER reader on nopass +@fast +@slow %R~*", "+OK",
		"AUTH reader any", "+OK",
		"BF.EXISTS a x", ":0",
		"BF.ADD a x", "-NOPERM",
		"CF.COMPACT a", "-NOPERM")
}

// The source keys of CMS.MERGE need read access.
func TestDiffSketchMergePermissions(t *testing.T) {
	wantPrefixes(t,
		"ACL SETUSER merger on nopass +@all ~a:*", "+OK",
		"AUTH merger any", "+OK",
		"CMS.MERGE a:1 2 a:2 b:1", "-NOPERM")
}

// The flags of a module's command describe it as they would describe a core command.
func TestDiffModuleCommandInfo(t *testing.T) {
	c := dialOurs(t)
	for name, want := range map[string]string{
		"bf.exists": "+access", "ts.add": "+update", "ts.get": "+fast", "ts.createrule": ":-6", "cms.initbydim": "+@slow",
	} {
		if got := c.Must(t, "COMMAND", "INFO", name).String(); !strings.Contains(got, want) {
			t.Errorf("COMMAND INFO %s: got %s, want it to contain %s", name, got, want)
		}
	}
}

// Only the arguments after the capacity are options.
func TestDiffFilterKeyNames(t *testing.T) {
	wantPrefixes(t, "BF.RESERVE expansion 0.1 10", "+OK", "CF.RESERVE bucketsize 10", "+OK")
}
