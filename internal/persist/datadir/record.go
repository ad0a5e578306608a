package datadir

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"vermilion/internal/base/formats"
	"vermilion/internal/persist/journal"
)

const signature = "VERMILION-STATE\n"

// record is the content of the file. The zero value is none. New fields go at the end.
type record struct {
	Version int64
	// RDB is the RDB file. While a save replaces that, NextRDB is its successor.
	RDB, NextRDB entry
	AOF          aofFiles
	Born         int64 // the birth time of the record's own file
	// Base describes the journal's own snapshot, if it has one. Its File is the RDB file that this supersedes.
	Base entry

	ModTime   int64 // of the record's own file
	IsForeign bool  // the dataset may lack the data of the file in RDB
	LastPart  int64 // the last part of the journal that has begun
	Stopped   bool  // the server has been shut down, and its files hold what the operator wants

	// The remaining fields are set by a master with replicas, which must tell a crash from a restore.
	Replicas  int64    // the largest number that it had at once under ServedID
	ServedID  [40]byte // its replication ID
	SeenPart  int64    // a part of the journal that no crash can remove, or 0
	SyncedAOF int64    // a size of the AOF that no crash can reduce
}

func (r *record) encode() []byte {
	content, _ := binary.Append([]byte(signature), binary.LittleEndian, r) // all fields have a fixed size
	return content
}

// decode returns the zero value for a file that is no record, such as the empty one that holds a new lock.
func decode(content []byte) (r record, err error) {
	fields, ok := bytes.CutPrefix(content, []byte(signature))
	if !ok || len(fields) < 8 {
		return r, nil
	}
	if err := formats.State.Check(fmt.Sprint(binary.LittleEndian.Uint64(fields))); err != nil {
		return r, err
	}
	fields = append(fields, make([]byte, binary.Size(&r))...) // the fields of later versions are zero
	_, err = binary.Decode(fields, binary.LittleEndian, &r)
	return r, err
}

// isEmpty reports whether the record says nothing that a start needs.
func (r *record) isEmpty() bool {
	var none journal.Position
	return r.AOF == aofFiles{} && r.Replicas == 0 &&
		r.RDB.Journal == none && r.NextRDB.Journal == none && r.Base.Journal == none
}

// describe returns the entry for a new snapshot.
func (r *record) describe(file identity, s Snapshot) entry {
	if r.AOF.Size == growing { // even if it has started after the snapshot
		s.Order = AOFIsLater
	}
	r.LastPart = max(r.LastPart, s.Journal.Part)
	return entry{file, s}
}

// setRDB describes the RDB file, which no snapshot of the journal supersedes.
func (r *record) setRDB(e entry) { r.RDB, r.NextRDB, r.Base = e, e, entry{} }

// setOrder sets the relation of all snapshots to the AOF.
func (r *record) setOrder(order Order) {
	r.RDB.Order, r.NextRDB.Order, r.Base.Order = order, order, order
}

// firstPart returns the part of the journal that continues the latest snapshot, or 0.
func (r *record) firstPart() int64 { return max(r.NextRDB.Journal.Part, r.Base.Journal.Part) }

type entry struct {
	File identity
	Snapshot
}

// A Snapshot says how an RDB file, or the lack of one, relates to the other files.
type Snapshot struct {
	Journal journal.Position // where the later writes begin, if they are recorded
	// LoadedAt is the Unix time in milliseconds before which keys had expired for the writes of the journal, because
	// loading has skipped them. It is 0 if the journal continues all keys of the file.
	LoadedAt int64
	Order    Order
}

// Order is the relation of the data in the RDB file to that in the AOF.
type Order int64

// The orders.
const (
	Unordered Order = iota // appendonly decides between them
	SameData
	RDBIsLater
	AOFIsLater
)

// aofFiles identifies an AOF. The zero value is none, or one of another history.
type aofFiles struct {
	First identity // the base file, or the zero value while a rewrite replaces that
	Size  int64    // of the other files, or growing
}

// growing is the size of an AOF that gets all writes.
const growing = -1

// identity identifies a file. The zero value is a missing one.
type identity struct {
	content
	ModTime, Born int64
}

type content struct {
	Size int64
	Sum  uint64 // of the first and the last bytes, where an RDB file has its time and its checksum; 0 if unknown
}

// matches reports whether two contents are the same, as far as the server could read them.
func (c content) matches(other content) bool {
	return c.Size == other.Size && (c.Sum == other.Sum || c.Sum == 0 || other.Sum == 0)
}

func (i identity) exists() bool { return i != identity{} }
