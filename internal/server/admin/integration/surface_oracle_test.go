package integration_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
)

// surfaceLines are commands whose replies must be those of Redis, byte for byte.
const surfaceLines = `
client
client list type
client list type foo
client list type normal x
client list type pubsub
client list type replica
client list id
client list id a
client list id 99999
client list foo bar
client list id 1 2 x
client kill
client kill id
client kill id a
client kill id 9999
client kill type foo
client kill type
client kill user foo
client kill user default id 9999
client kill skipme maybe
client kill foo bar
client kill 1.1.1.1:1
client kill id 5 id
client kill id 999999999999999999999
client kill id -5
client kill addr a laddr b id 7 type master user default skipme no
client kill skipme
client kill type slave
client reply foo
client no-evict
client no-evict foo
client no-evict on
client no-evict off
client setname
client setname "a b"
client setname ""
client setname foo
client info x
client id x
client help x
command foo
command count x
command info nosuch
command info get
command info set|x config|get|key client|nosuch
command info client|id
command list filterby
command list foo
command list filterby foo bar
command list filterby module foo
command list filterby aclcat nosuch
command list filterby pattern set
command list filterby pattern GET
command list filterby pattern a filterby pattern b
command docs nosuch
command getkeys
command getkeys x
command getkeys nosuch a
command getkeys ping a
command getkeys get
command getkeys get a b
command getkeys mset a b c d
command getkeysandflags set a b
command getkeysandflags set a b get
command getkeys config get
command getkeys object
command getkeys object freq a
command getkeysandflags copy a b
debug
debug foo
DEBUG foo
debug sleep
debug sleep a
debug sleep -1
debug sleep 0
debug sleep nan
debug sleep 1e-3
debug set-active-expire
debug set-active-expire x
debug set-active-expire 1
debug object nosuch
debug populate
debug populate x
debug populate -1
debug populate 2 foo x
debug populate 2 foo 3
debug populate 2 fop 10
debug populate 20
get foo:0
get fop:1
get key:19
debug populate 1 a b c
debug digest x
debug digest
hset h a 1 b 2 c 3
hset g a 1
expire g 1000
debug digest-value h nosuch g a
debug digest
select 3
set x 5
set y abc px 100000
debug digest
debug digest-value
debug protocol
debug protocol string
debug protocol integer
debug protocol double
debug protocol null
debug protocol array
debug protocol set
debug protocol map
debug protocol attrib
debug protocol push
debug protocol verbatim
debug protocol true
debug protocol false
debug protocol bignum
debug protocol foo
debug log
debug log hi
debug htstats
debug htstats x
debug htstats 99
debug htstats 7
debug htstats-key
debug htstats-key nosuch
debug htstats-key x
debug quicklist-packed-threshold
debug quicklist-packed-threshold x
debug quicklist-packed-threshold 5gb
debug quicklist-packed-threshold 1b
debug quicklist-packed-threshold 4gb
debug quicklist-packed-threshold 0
debug error
debug error foo
debug error "a b"
debug structsize x
debug listpack x
debug listpack nosuch
debug listpack
debug replybuffer
debug replybuffer foo bar
debug replybuffer resizing 1
debug replybuffer peak-reset-time x
debug replybuffer peak-reset-time never
debug replybuffer peak-reset-time reset
debug pause-cron
debug pause-cron 1
debug pause-cron 0
debug set-disable-deny-scripts 1
debug set-disable-deny-scripts
debug config-rewrite-force-all x
debug config-rewrite-force-all
debug help x
debug quicklist-packed-threshold -1
shutdown foo
shutdown abort
shutdown save nosave
shutdown abort now
lolwut version x
lolwut version 5 x
memory foo
memory doctor x
memory stats x
debug digest
debug digest-value h g b nosuch
client getname
client setname x
client getname
info nosuch
`

func TestSurfaceAgainstRedis(t *testing.T) {
	oracle := oracletest.Start(t, "--enable-debug-command", "yes")
	ours := servertest.Start(t, 2).Dial()
	for line := range strings.SplitSeq(strings.TrimSpace(surfaceLines), "\n") {
		args := servertest.Words(line)
		want, got := servertest.FlatOracle(oracle.Do(args...)), servertest.Flat(ours.Do(args...))
		if got != want {
			t.Errorf("%s:\n got %s\nwant %s", line, got, want)
		}
	}
}
