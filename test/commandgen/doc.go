// Package commandgen generates random commands for black-box tests.
//
// A Generator derives its commands from the server's own COMMAND DOCS, so it covers new commands automatically. New
// makes hostile sequences for TestGenerated of test/crossfeature. NewReplay makes sequences of mostly valid writes to
// all types, for TestReplay of that suite and for test/backup. CoreWrite is for servers other than Vermilion.
package commandgen
