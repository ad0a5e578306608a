// Package differential plays the same commands to our server and to the real
// redis-server and compares every reply, then everything that is stored.
//
//	testdata/<family>/*.txt --+
//	                          +--> []Step --> World --> differences --> Shrink --> report
//	COMMAND DOCS, a seed -----+              /     \
//	                                      ours     real
//
// No expected reply is written down anywhere: the real server is asked each
// time. A difference is shrunk to the shortest script that still shows it,
// and printed so that redis-cli can replay it.
//
//	go test -count=1 ./test/differential                     scripts, tables and generated sequences of commands
//	go test ./test/differential -run TestScripts/hashes      one family
//	go test ./test/differential -run 'Generated$' -only '^(h|ar)' -real /path/to/server    with another server
//	go test ./test/differential -run 'Generated$' -real valkey9    with our server as it is for users of Valkey
//	go test ./test/differential -report FILE                 appends all differences to FILE, the shortest first
//
// Package campaign explains how to get more sequences, other ones, or one again.
//
// The results depend on a server that go test knows nothing of, so that it
// would call them cached: -count=1 prevents it.
//
// # Scripts
//
// A script has a command per line, quoted as for redis-cli. Empty lines and
// lines that start with "# " are comments. Each script is played twice, with
// RESP2 and with RESP3, to a pair of fresh servers. What stands before a
// command changes what is done with it:
//
//	@2              on another connection (of this name)
//	!unordered      elements in any order
//	!pairs          elements, two by two, in any order (a map in RESP2)
//	!near=N         integers may differ by N
//	!names          only names: the fields of INFO or CLIENT LIST, the keys of a map
//	!kind           the same error, or no error on both sides
//	!code           the same first word of the error
//	!shape          the same types and numbers of elements
//	!ignore         play it, do not compare
//	!noreply        do not wait for a reply
//	!blocks         do not wait for a reply; go on when the client is blocked
//	!scan           follow the cursor to its end, compare all that was seen
//	!repeat=N       N times; @{i} is 0, 1, ... N-1
//
// Whole lines:
//
//	!wait-expired K  until key K is gone on both sides
//	!raw "..."       these bytes on a connection of their own, until it is closed; all answers compared
//	@2 !read         the next reply of connection 2
//	!flush           FLUSHALL on both sides, new connections
//	!logged          what the append-only files got since the last such line
//	!only resp2      leave the script out of the other protocol
//	!real redis7     compare with this server: redis8 (also without this line), redis7 or valkey9
//	!recorded        compare with recorded replies: see "Recorded replies"
//	!cluster         the servers are nodes of a cluster: see testdata/cluster/nodes.conf
//
// In arguments, @{x*100} is x a hundred times, @{now+10} the time in seconds
// and @{ms+10} in milliseconds, plus 10.
//
// # Recorded replies
//
// Some commands exist only in servers that no package installs. A script with such commands is played once to a server
// that was built for it, and the replies are kept beside the script, a line per step:
//
//	go test -count=1 ./test/differential -run TestScripts/arrays -args -record /path/to/redis-server
//
// What a script leaves stored must not depend on chance: delete what SPOP and
// its like were tried on.
package differential
