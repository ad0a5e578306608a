// Package oracle starts servers for black-box tests and speaks raw RESP with them.
//
// Two programs can be started: the real redis-server found in PATH, which is
// the judge of every question about behaviour (hence the name), and ours,
// built once per test run from cmd/redis-server. Both get the same options,
// and a test that talks to both needs no list of expected replies.
//
//	        test
//	      /      \
//	 Client      Client       raw bytes out, Reply (bytes and tree) in
//	    |           |
//	Server(real) Server(ours) process, directory, log, unix socket or port
//
// A Server belongs to the test that started it: at the end of the test it is
// stopped, and the test fails, with the tail of the log, if the process died
// by itself or if its log holds a bug report, a panic or a data race.
//
// Environment:
//
//	VERMILION_REQUIRE_PROGRAMS  if set, an absent real server fails a test instead of skipping it
//	VERMILION_SERVERS           folder of the newer real servers, see test/install-servers
//	VERMILION_SERVER            path of the binary to use as ours, instead of building one
//	VERMILION_BUILD             flags for the build of ours, such as "-race -tags invariants"
//
// The reader of replies is this package's own on purpose: with the project's
// package resp on both ends of the wire, a mistake in it could hide itself.
package oracle
