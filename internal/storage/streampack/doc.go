// Package streampack implements the listpack nodes of a stream, in the exact format of Redis's t_stream.c, so that RDB
// files can contain them unchanged.
//
// A pack is a listpack of stream entries in ascending ID order. It is indexed by the ID of its first entry, the master
// ID, and all IDs in it are stored as deltas from that ID. Most entries of a stream have the same fields, so the pack
// starts with a head (Redis's master entry) that lists the field names of the first entry:
//
//	head    live  deleted  fields  name ... name  0
//	entry   flags  ms  seq  value ... value                       elements     same fields as the head
//	entry   flags  ms  seq  fields  name value ... name value     elements     other fields
//
// ms and seq are deltas from the master ID, and seq may be negative. The last element of an entry counts the entry's
// other elements, which allows backward iteration. A deleted entry stays in place as a tombstone.
//
// Functions that modify a pack work in place within its capacity, and otherwise copy it to the Go heap.
package streampack
