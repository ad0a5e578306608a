//go:build linux

package sentinel

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// quiet is a configuration whose masters have port 0. Sentinel never connects to them, so its state does not change on
// its own.
const quiet = "port PORT\nsentinel myid 0123456789012345678901234567890123456789\nsentinel deny-scripts-reconfig no\n" +
	"sentinel monitor one 127.0.0.1 0 2\nsentinel known-replica one 127.0.0.2 0\nsentinel auth-pass one \"a b\"\n" +
	"sentinel known-sentinel one 127.0.0.3 0 1111111111111111111111111111111111111111\n" +
	"sentinel known-sentinel one 127.0.0.4 0\nsentinel rename-command one CONFIG hidden\n"

// queries are commands to which both implementations must give the same replies.
const queries = `
PING
HELLO
ROLE
COMMAND COUNT
COMMAND GETKEYS GET k
GET k
QUIT now
CONFIG GET port
ACL SETUSER u +sentinel|masters -sentinel|set +@read
ACL GETUSER u
ACL SETUSER u +get
ACL CAT keyspace
SUBSCRIBE
SENTINEL SENTINELS one
PUBLISH x y
PUBLISH __sentinel__:hello nonsense
PUBLISH __sentinel__:hello 127.0.0.9,0,2222222222222222222222222222222222222222,7,one,127.0.0.1,0,0
SENTINEL
SENTINEL nonsense
SENTINEL MYID
SENTINEL MYID x
SENTINEL MASTERS
SENTINEL MASTER one
SENTINEL MASTER none
SENTINEL MASTER
SENTINEL REPLICAS one
SENTINEL SLAVES one
INFO sentinel
SENTINEL CKQUORUM one
SENTINEL CKQUORUM none
SENTINEL GET-MASTER-ADDR-BY-NAME one
SENTINEL GET-MASTER-ADDR-BY-NAME none
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 0 0 *
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 0 9 2222222222222222222222222222222222222222
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 0 9 3333333333333333333333333333333333333333
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 0 8 3333333333333333333333333333333333333333
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 x 0 *
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 x *
SENTINEL FAILOVER one
SENTINEL FAILOVER none
SENTINEL INFO-CACHE one none
SENTINEL PENDING-SCRIPTS
SENTINEL SIMULATE-FAILURE help
SENTINEL SIMULATE-FAILURE crash-after-election crash-after-promotion
SENTINEL SIMULATE-FAILURE nonsense
SENTINEL DEBUG
SENTINEL DEBUG ping-period 900 ask-period 0
SENTINEL DEBUG ping-period
SENTINEL DEBUG nonsense 1
SENTINEL DEBUG
SENTINEL MONITOR two 127.0.0.1 0 0
SENTINEL MONITOR two 127.0.0.1 0 x
SENTINEL MONITOR two 127.0.0.1 x 1
SENTINEL MONITOR two 127.0.0.1 65536 1
SENTINEL MONITOR two localhost 0 1
SENTINEL MONITOR one 127.0.0.1 0 1
SENTINEL MONITOR two 127.0.0.1 0 1
SENTINEL MONITOR three ::1 0 3
SENTINEL GET-MASTER-ADDR-BY-NAME three
SENTINEL SET one
SENTINEL SET one quorum
SENTINEL SET one quorum 0
SENTINEL SET one quorum 3 nonsense 1
SENTINEL SET one down-after-milliseconds 5000 failover-timeout 60000 parallel-syncs 2 master-reboot-down-after-period 10
SENTINEL SET one down-after-milliseconds x
SENTINEL SET one master-reboot-down-after-period -1
SENTINEL SET one rename-command a
SENTINEL SET one rename-command INFO inform
SENTINEL SET one rename-command CONFIG config
SENTINEL SET one notification-script /nonexistent
SENTINEL SET one client-reconfig-script /nonexistent
SENTINEL SET one notification-script /bin/true
SENTINEL SET one auth-user somebody auth-pass secret
SENTINEL SET none quorum 1
SENTINEL MASTER one
SENTINEL CONFIG
SENTINEL CONFIG GET
SENTINEL CONFIG GET [ars]*
SENTINEL CONFIG GET none
SENTINEL CONFIG SET announce-ip 127.0.0.8
SENTINEL CONFIG SET announce-port 70000
SENTINEL CONFIG SET announce-port 1234
SENTINEL CONFIG SET resolve-hostnames maybe
SENTINEL CONFIG SET resolve-hostnames yes
SENTINEL CONFIG SET sentinel-user me
SENTINEL CONFIG SET sentinel-pass secret
SENTINEL CONFIG SET nonsense 1
SENTINEL CONFIG SET announce-port
SENTINEL CONFIG SET announce-port 1 loglevel
SENTINEL CONFIG SET announce-port 1 ANNOUNCE-PORT 2
SENTINEL CONFIG SET announce-port 1 loglevel loud
SENTINEL CONFIG SET LOGLEVEL Verbose announce-port 4321
SENTINEL CONFIG GET announce* *LEVEL announce-port none
SENTINEL CONFIG nonsense 1
SENTINEL CONFIG GET [ars]*
SENTINEL MONITOR four localhost 0 1
SENTINEL GET-MASTER-ADDR-BY-NAME four
SENTINEL CONFIG SET announce-hostnames yes
SENTINEL GET-MASTER-ADDR-BY-NAME four
SENTINEL REMOVE two
SENTINEL REMOVE two
SENTINEL RESET nonsense
SENTINEL RESET one
SENTINEL REPLICAS one
SENTINEL FLUSHCONFIG
INFO nonsense
CLIENT GETNAME
`

// volatileFields matches the fields whose value is an elapsed time or a connection ID.
var volatileFields = regexp.MustCompile(`(\$\d+\r\n(?:last-[a-z-]+|role-reported-time|info-refresh|id)\r\n)(?:\$\d+\r\n|:)\d+`)

// version matches a server version, which differs between the two implementations.
var version = regexp.MustCompile(`\b8\.\d+\.\d+\b`)

// info matches an INFO reply, including its length and a field that was added in Redis 8.2.
var info = regexp.MustCompile(`(?s)^\$\d+(\r\n# Sentinel.*?)(?:sentinel_total_tilt:0\r\n)?(sentinel_running_scripts)`)

// changing matches the configuration lines that are specific to one Sentinel process.
var changing = regexp.MustCompile(`(?m)^(dir|port|logfile|user|save|latency-tracking-info-percentiles|protected-mode) .*\n`)

func TestSameAnswers(t *testing.T) {
	var sides []*process
	for _, bin := range []oracle.Binary{oracle.Ours(t), oracle.Newer(t, oracletest.Redis8)} {
		p := prepare(t, "redis-sentinel", quiet, "--sentinel")
		p.start(bin)
		sides = append(sides, p)
	}
	for _, line := range strings.Split(strings.TrimSpace(queries), "\n") {
		var got [2]string
		for i, p := range sides {
			r, err := p.do(strings.Fields(line)...)
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			got[i] = version.ReplaceAllString(volatileFields.ReplaceAllString(string(r.Raw), "${1}..."), "8")
			got[i] = info.ReplaceAllString(got[i], "$1$2")
		}
		if got[0] != got[1] {
			t.Errorf("%s: (-real +ours)\n%s", line, cmp.Diff(got[1], got[0]))
		}
	}
	var files [2][]string
	for i, p := range sides {
		files[i] = strings.Split(changing.ReplaceAllString(p.text("conf"), ""), "\n")
		slices.Sort(files[i])
		files[i] = slices.Compact(files[i])
	}
	if diff := cmp.Diff(files[1], files[0]); diff != "" {
		t.Errorf("the files: (-real +ours)\n%s", diff)
	}
}

// Both implementations reject an invalid configuration with the same message.
func TestRefusedStarts(t *testing.T) {
	const monitor = "sentinel monitor one 127.0.0.1 0 2\n"
	for _, config := range []string{
		"sentinel nonsense\n", "sentinel monitor one 127.0.0.1 0 0\n", monitor + monitor, "sentinel monitor one example.invalid 1 1\n",
		"sentinel monitor one 127.0.0.1 70000 1\n", "sentinel quorum one 1\n", "sentinel down-after-milliseconds one 1\n" + monitor + "sentinel parallel-syncs two 1\n",
		monitor + "sentinel down-after-milliseconds one 0\n", monitor + "sentinel notification-script one /nonexistent\n",
		monitor + "sentinel client-reconfig-script one /nonexistent\n", "sentinel myid 12\n", "sentinel resolve-hostnames perhaps\n",
		monitor + "sentinel rename-command one a b\nsentinel rename-command one A c\n", "sentinel deny-scripts-reconfig 1\n",
		monitor + "sentinel master-reboot-down-after-period one -1\n",
	} {
		var got [2]string
		for i, bin := range []oracle.Binary{oracle.Ours(t), oracle.Newer(t, oracletest.Redis8)} {
			p := prepare(t, "redis-sentinel", config)
			exit, output, err := oracle.RunToEnd(bin, p.dir, "", "conf", "--sentinel", "--logfile", "")
			if err != nil || exit != 1 {
				t.Errorf("%s with %q: exit code %d, %v\n%s", bin.Name, config, exit, err, output)
			}
			_, got[i], _ = strings.Cut(version.ReplaceAllString(output, "8"), "***")
		}
		if got[0] != got[1] || got[0] == "" {
			t.Errorf("%q: (-real +ours)\n%s", config, cmp.Diff(got[1], got[0]))
		}
	}
}
