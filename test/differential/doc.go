// Package differential implements differential testing (McKeeman, "Differential Testing for Software", 1998). It sends
// the same commands to Vermilion and to a reference server, and compares every reply and then all stored data.
//
//	testdata/<family>/*.txt --+
//	                          +--> []Step --> Harness --> differences --> Shrink --> report
//	COMMAND DOCS, a seed -----+               /     \
//	                                       ours     real
//
// The scripts contain no expected replies; the reference server provides them in each run. A difference is shrunk to
// the shortest script that reproduces it, and printed in a form that redis-cli can replay.
//
//	go test -C test -count=1 ./differential                     scripts, tables and generated command sequences
//	go test -C test ./differential -run TestScripts/hashes      one command family
//	go test -C test ./differential -run 'Generated$' -only '^(h|ar)' -real /path/to/server    another reference server
//	go test -C test ./differential -run 'Generated$' -real valkey9    compare Vermilion's Valkey mode with Valkey
//	go test -C test ./differential -report FILE                 append all differences to FILE, shortest first
//
// Package campaign explains how to run more sequences, choose new seeds or replay a seed.
//
// Use -count=1 to disable test caching, because go test does not notice changes to the servers.
//
// With VERMILION_GROUP=1, every Harness uses the leader of a three-node Raft group as our server, and also expects the
// followers to have the leader's data. group.go lists the commands that are then skipped. Founding a group is mostly
// waiting, so add -parallel 8.
//
// With VERMILION_COMPRESS=1, our server compresses every eligible value after each command.
//
// # Scripts
//
// A script has one command per line, quoted as for redis-cli. Empty lines and lines that start with "# " are ignored.
// Each script runs twice on a new pair of servers, with RESP2 and with RESP3. A prefix changes how a command is sent or
// compared:
//
//	@2              use the connection with this name
//	!unordered      elements may be in any order
//	!pairs          pairs of elements may be in any order (a map in RESP2)
//	!near=N         integers may differ by up to N
//	!names          compare only field names: those of INFO or CLIENT LIST, or the keys of a map
//	!kind           both replies are the same error, or neither is an error
//	!code           errors need only have the same first word
//	!shape          compare only types and element counts
//	!ignore         run the command, but do not compare the replies
//	!noreply        do not wait for a reply
//	!blocks         do not wait for a reply; continue once the client is blocked
//	!scan           iterate the cursor to the end and compare all returned elements
//	!repeat=N       run N times, with @{i} set to 0, 1, ... N-1
//
// These directives take a whole line:
//
//	!wait-expired K  wait until key K has expired on both servers
//	!raw "..."       send these bytes on a new connection and compare all output until it closes
//	@2 !read         read the next reply on connection 2
//	!flush           run FLUSHALL on both servers and open new connections
//	!logged          compare the commands appended to the AOFs since the last !logged
//	!only resp2      run the script only with this protocol
//	!real redis7     choose the reference server: redis8 (the default), redis7 or valkey9
//	!recorded        compare only with recorded replies; see "Recorded replies"
//	!cluster         run the servers as cluster nodes; see testdata/cluster/nodes.conf
//
// In arguments, @{x*100} expands to x repeated 100 times. @{now+10} expands to the Unix time in seconds plus 10, and
// @{ms+10} to the Unix time in milliseconds plus 10.
//
// # Recorded replies
//
// The files NAME.resp2 and NAME.resp3 next to a script hold the replies of its reference server, one line per step.
// TestRecorded compares with them on a machine that has no such server. A script is marked !recorded if its commands
// exist only in server versions that are not available as a package. After changing a script, record it again:
//
//	go test -C test -count=1 ./differential -run TestRecorded/arrays -args -record /path/to/redis-server
//
// To give any other script a recording, create the empty file first. Its replies must not depend on the time or on the
// machine.
//
// The data that a script leaves behind must be deterministic, so delete any key that was modified by a random command
// such as SPOP.
//
// # Rare differences
//
// These deliberate differences from Redis concern too few users for docs/reference/differences.md.
//
//   - An invalid option is named, with a suggestion. (Redis: reports it as a line of the file.) See
//     TestReportOfMistypedName.
//   - An included file's last line ends with the file. (Redis: joins it to the next line.) See
//     TestLastLineEndsWithItsFile.
//   - Control characters other than tabs become spaces in INFO and the log, so that lines cannot be forged. (Redis:
//     writes them.) See TestFieldTakesOneLine.
//   - REPLCONF ip-address refuses white space, control characters, commas and =. (Redis: accepts them.) See
//     TestAnnouncedAddressIsOneField.
//   - --version and the startup log also name Vermilion and its version, after Redis's fields. (Redis: names only
//     Redis.) See TestOutputNamesVermilion, TestEveryProgramHasHelpAndVersion.
//   - MONITOR shows nothing from unauthenticated clients, who could otherwise fill the monitors' buffers. (Redis: shows
//     RESET, QUIT and failed logins.) See TestMonitorsGetNothingBeforeAuthentication.
//   - ACL LOG truncates names, keys and client descriptions to 4096 bytes, and SLOWLOG client names, because entries
//     outlive their client. (Redis: keeps them whole.) See TestLogsTruncateLongNames.
//   - An ACL rule with white space in its argument is refused. (Redis: accepts it, but cannot save it.) See
//     TestFirstArgumentIsOneWord.
//   - ACL LIST quotes a selector's pattern that has a quote or ends in ). (Redis: shows it unquoted.) See
//     TestSavedUserIsReadBack.
//   - OBJECT ENCODING reports embstr up to 44 bytes, as in Redis 8.0. (Redis: also counts the key's length.) See
//     TestEmbstrLimit.
//   - A replica's HyperLogLogs equal its master's, even if hll-sparse-max-bytes differs. A master with another value
//     than the default propagates results instead of PFADD and PFMERGE. (Redis: each server uses its own limit.) See
//     TestHyperLogLogReplaysWithAnyLimit.
//   - Files record up to 12 replication IDs, in fields that Redis ignores. (Redis: an RDB file has one.) See
//     TestMasterWithAllWritesStays.
//   - After a full synchronization, WAIT counts a replica once it acknowledges. (Redis: counts it once the snapshot is
//     sent.) See TestWaitNeedsAnAcknowledgmentAfterAFullSync.
//   - A cluster node's stream has notes on slot migrations, by which a change feed tells moves from writes. Replicas
//     skip them. (Redis: has none.) See TestFeedOfCluster.
//   - A former master that is not yet a replica is promoted only as a last resort. (Redis: treats it like any replica.)
//     See TestFormerMasterIsTheLastResort.
//   - A node at whose address a new ID answers is marked fail after the node timeout, so that a replica takes over.
//     (Redis: marks it only noaddr.) See TestMasterReturnsWithNewID.
//   - Failure reports of masters without slots do not count, as in Valkey. (Redis: they count.) See
//     TestMastersWithoutSlotsDoNotCount.
//   - FUNCTION RESTORE has the 500 ms limit of FUNCTION LOAD, because nothing can kill a library's top-level code.
//     (Redis: has no limit.) See TestFunctionRestoreTimesOut.
//   - CF.COUNT counts each copy once. (Redis: counts twice if both buckets are the same.) See TestCuckooCountsExactly.
//   - A count-min estimate may reach 4,294,967,295, and the total stops at 2^63-1. (Redis: reports an overflow, and
//     wraps around.) See TestCountMinCounterSizes.
//   - RESTORE says why it refuses a filter of valkey-bloom. (Redis: gives no reason.) See TestValkeyBloomIsRefused.
//   - A t-digest is exact for one observation, and at the boundaries of ranks. (Redis: returns nan, or is off by one.)
//     See TestTDigestIsExactForFewObservations, TestTDigestDumpsSingleObservation.
//   - t-digest estimates never overflow, and TRIMMED_MEAN is rounded once. (Redis: can overflow, and adds up errors.)
//     See TestTDigestErrorBound.
//   - --help prints the usage, with status 0. (Redis: the server exits with 1, and the check tools look for a file.)
//     See TestEveryProgramHasHelpAndVersion.
//   - Tags over 4096 bytes, more than 1024 stop words, and text after a zero byte are used whole. (Redis: cuts them
//     off.) See TestNothingIsCutOff.
//   - A synonym such as l’auto matches its parts as a phrase. (Redis: matches it only as one word.) See
//     TestSynonymsFollowTokenizer.
//   - Queries are split like documents: two\words is one word, and "$5" is the word 5. (Redis: splits the first, and
//     keeps the $.) See TestRunOfWordsFindsItsText.
//   - A promoted replica without persistence removes the RDB file of its synchronization. (Redis: loads that outdated
//     file at a restart.) See TestPromotedCacheRestartsEmpty.
//   - Sentinel promotes a replica as soon as one qualifies. If the master is down, SENTINEL FAILOVER ignores the data's
//     age. (Redis: retries after twice failover-timeout.) See TestLateCandidateIsPromotedAtOnce.
//   - Passwords are also redacted in ACL DRYRUN, in COMMAND GETKEYS, and after a syntax error. (Redis: they can reach
//     SLOWLOG and MONITOR.) See TestNoLogShowsAPassword.
package differential
