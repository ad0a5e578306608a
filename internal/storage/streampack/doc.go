// Package streampack implements the listpack nodes of a stream, in the exact format of Redis's t_stream.c, so that RDB
// files can contain them unchanged.
//
// A pack is a listpack of stream entries in ascending ID order. The ID of its first entry is called the master ID. The
// caller stores it outside the pack, and all IDs in the pack are stored as deltas from it. Most entries of a stream
// have the same fields, so the pack starts with a master entry that lists the field names of the first entry. An entry
// with those fields omits the names:
//
//	master entry             live  deleted  fields  name ... name  0
//	entry with those fields  flags  ms  seq  value ... value  elements
//	entry with other fields  flags  ms  seq  fields  name value ... name value  elements
//
// live and deleted count the entries of the pack, and fields counts the names. ms and seq are deltas from the master
// ID, and seq may be negative. elements is the number of other listpack elements in the entry, which allows backward
// iteration. A deleted entry stays in place as a tombstone.
//
// Functions that modify a pack work in place within its capacity, and otherwise copy it to the Go heap.
package streampack
