// Package faulty is an in-memory file system with fault injection, for crash-consistency tests. It can fail operations,
// run out of space, and lose unsynced data in a simulated crash. All random decisions derive from its seed.
//
// # Model
//
// A file has two versions of its contents: the visible one, which processes see, and the durable one on the simulated
// disk. They differ by a list of edits, the writes and truncations since the last Sync:
//
//	disk  "abc"   edits  write 3 "def" · truncate 4 · write 4 "xyz"   visible  "abcdxyz"
//
// A crash keeps a random prefix of each file's edits, and the last surviving write may be torn at any byte. An
// append-only file therefore comes back as a prefix of its data. A real file system can also return zeros for unsynced
// bytes; this is not modeled, because no reader of Redis's formats could continue past them. Syncing one file does not
// affect others.
//
// Stores into a mapping are not edits. Until a Sync, a crash may leave each sector in any version that it has had.
//
// A directory likewise has a visible and a durable mapping from names to nodes. They differ by a list of changes:
// creations, removals and renames, which may span two directories. A crash keeps or drops each change independently of
// other changes and of file contents, so a renamed file may be present but empty. SyncDir makes the changes of one
// directory durable, in order. A rename between two directories becomes durable with SyncDir of either.
//
// A failed operation has no effect, except that a failed Write may write the number of bytes that it returns. A failed
// Sync makes nothing durable, and a later Sync can still succeed. After DropPagesOnFailedSync, the writes that were
// pending at the failure stay visible but never become durable, as on Linux.
//
// # Crashes
//
// CrashAt schedules a crash: the nth operation is interrupted, and it and all later operations fail with ErrCrashed.
// Restart then determines what survived and makes the file system usable again. Files opened before the crash remain
// invalid, and their locks are released. Clone copies the whole state, so that the copy can crash instead.
package faulty
