// Package compatibility checks the promise of docs/reference/compatibility.md: the programs read everything that an
// earlier version has stored.
//
// A directory in testdata is named after a commit, and holds fixtures that this commit or an earlier one has written.
// They are zip archives, because a Raft log is mostly preallocated zeros. The scripts of the directory, data.txt,
// settings.txt and cache.txt, say what the fixtures hold:
//
//	SET {PART}key value        a command that the generator has sent
//	GET {PART}key => value     a command that the tests send, and the texts in its reply
//	ACL GETUSER a => ... on    the same for a reply that may gain fields, and only has to contain the texts
//
// A script runs twice: with "snapshot" in place of PART before the server writes a snapshot, and with "log" afterwards.
// A fixture that has a log thus holds each type in both forms.
//
// To add fixtures, copy the latest scripts to a new directory, add what the version can newly store, and run, on Linux:
//
//	go test -C test ./compatibility -run TestFixtures -generate DIRECTORY
//
// Add -skip '/(deleted-parameters|crashed-backup|raised-group)', because only old programs can write those. A narrower
// -run writes only some fixtures. VERMILION_SERVER and VERMILION_TOOLS select the programs of another commit.
//
// A file in testdata never changes: if one fails to load, fix the program. The generator appends its checksum to
// testdata/SHA256SUMS, and the tests fail if a file differs from that list, or if the list loses a line.
//
// The keys and passwords in the fixtures protect nothing else.
package compatibility
