// Package oracle starts server processes for black-box tests and provides a minimal RESP client.
//
// It can start Vermilion ("ours"), which is built once per test run from cmd/redis-server, and reference servers
// ("real"): Redis 7.0 from PATH, Redis 8 and Valkey 9. A reference server is the test oracle: it defines the correct
// behavior. Both servers get the same options, so a test that compares them needs no list of expected replies.
//
//	        test
//	      /      \
//	 Client      Client       sends raw bytes, receives a Reply (bytes and parse tree)
//	    |           |
//	Server(real) Server(ours) process, directory, log, Unix socket or port
//
// A Server is stopped at the end of the test that started it. The test fails and prints the end of the log if the
// process exited unexpectedly, or if the log contains a bug report, a panic or a data race.
//
// Package oracletest defines what happens if a reference server is missing. Environment variables:
//
//	VERMILION_SERVERS  directory of the newer reference servers; see test/install-servers
//	VERMILION_SERVER   path of a Vermilion binary to use instead of building one
//	VERMILION_TOOLS    directory of the other programs, such as redis-backup, to use instead of building them
//	VERMILION_BUILD    flags for building Vermilion, such as "-race -tags invariants"
//
// This package deliberately has its own reply parser. If both ends of the connection used the server's resp package, a
// bug in that package could go unnoticed.
package oracle
