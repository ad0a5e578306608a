package object

import "vermilion/internal/storage/arena"

// Index is a secondary index that a type keeps of its values. There is one for each stripe of each database, and every
// method is called with that stripe's lock held. The server reports each key that gets or loses a value of the type. A
// command that changes the indexed part of a value must report that itself; see keyspace.DB.Reindex.
type Index interface {
	// Update adds a key with its value, or replaces what the index holds for it. It must not keep its arguments.
	Update(key []byte, a *arena.Arena, root arena.Ref)
	// Remove removes a key if it is in the index.
	Remove(key []byte)
	// Bytes returns the memory usage of the index, which counts toward maxmemory. It is 0 for a new index.
	Bytes() int
}
