// Package types is the scene of a session in redis-cli: hashes, lists, sorted sets and their unions and intersections,
// strings, sets, and the errors in between.
//
// The commands are in testdata/session.cli. They are given to redis-cli as arguments, on standard input and at a
// terminal, and what it prints must be, byte for byte, what testdata/*.golden has, with our server and with the real
// one. The golden files are recorded from the real server:
//
//	go test ./test/scenarios/types -update
//
// A port in the output is written as 6379, and the line ends of a terminal as those of a file.
package types
