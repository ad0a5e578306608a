// Package fsys is a file system abstraction, like pebble's vfs, that lets tests inject faults and simulate crashes.
//
//	config, persist, server/...     reach their files through an FS
//	        |
//	      fsys.FS
//	     /       \
//	  fsys.OS   faulty.FS           real files; in-memory files with errors, torn writes and data loss
//
// # Durability guarantees
//
// Writes and directory changes are immediately visible to all processes, but a machine crash may undo them:
//
//   - File contents are durable after Sync, up to the data written when Sync began.
//   - Creating, renaming or removing a file is durable after SyncDir of its directory. Sync does not make the name
//     durable, and SyncDir does not make the contents durable.
//   - Rename is atomic: after a crash, the new name refers to either its previous file or the renamed file.
//
// Replacing a file safely therefore takes five steps: write a temporary file, Sync, Close, Rename, SyncDir. A finished
// file is never truncated or reused, not even after its removal, because another program may still be reading it.
//
// A failed Sync must not be retried. Linux gives up on the pages that it could not write, but keeps them in the page
// cache, so later syncs succeed and reads return data that is not on the disk (Rebello et al., "Can Applications
// Recover from fsync Failures?", 2020). The data has to be written again.
//
// Errors have the same types as in package os (*fs.PathError, *os.LinkError) and work with errors.Is and errors.As. A
// full disk is syscall.ENOSPC.
package fsys
