// Package faulty is a file system in memory for tests: it fails when told to, runs full, and at a simulated crash
// forgets what was not synced. Everything it decides by chance follows from its seed.
//
// # The model
//
// A file is a node with two contents: what a process sees, and what is on the disk. Between them lie its edits, the
// writes and truncations since the last Sync, in order:
//
//	disk  "abc"   edits  write 3 "def" · truncate 4 · write 4 "xyz"   seen  "abcdxyz"
//
// A crash keeps a prefix of the edits of each file, chosen by chance; the last write that is kept may be torn at any
// byte. So a file that is only appended to comes back as a prefix of what was appended. (A real file system can also
// show zeros where unsynced bytes should be; that is not modelled, because nothing that reads Redis's formats could
// go on after them.) Syncing one file says nothing about another.
//
// A directory maps names to nodes, on the disk and as seen; between them lie changes: a name set, a name removed, a
// rename that does both, perhaps in two directories. A crash keeps each change or not, independently of the others
// and of the content of files: the new name of a file may be there and the file empty. SyncDir makes the changes of
// one directory durable, in order; a rename between two directories is made durable by either's SyncDir.
//
// A failed operation changed nothing, but for a write: some of its bytes may have been written, as many as Write
// says. A failed Sync made nothing durable and a later one makes up for it.
//
// # Crashing
//
// CrashAt arms a crash: the n-th operation is cut short, and it and all later ones fail with ErrCrashed, as for a
// process that is no more. Restart then decides what survived, and the file system can be used again; files opened
// before stay dead.
package faulty
