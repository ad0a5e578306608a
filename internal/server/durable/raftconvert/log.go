package raftconvert

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"vermilion/internal/persist/wal"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/durable/raftdir"
)

// A conversion reads one log from its snapshot to its end.
type conversion struct {
	from, to raftdir.Dir

	history string // the group's replication ID
	term    uint64 // of the last entry
	offset  int64  // the replication offset after the last complete batch
	state   items  // the users, settings and scripts at that offset
	batch   batch  // the batch that follows
}

// chunkSize is the number of bytes of entries that are converted and synced together.
const chunkSize = 8 << 20

// convertLog fills an empty log. It omits the entries that the snapshot covers.
func (c *conversion) convertLog(old, converted *wal.Log) error {
	state, _, _ := old.InitialState() // these three cannot fail
	snapshot, _ := old.Snapshot()
	last, _ := old.LastIndex()
	first := snapshot.GetMetadata().GetIndex() + 1
	if first > 1 {
		if err := c.convertSnapshot(snapshot); err != nil {
			return err
		}
		if err := converted.Save([]wal.Update{{Restore: snapshot}}); err != nil {
			return err
		}
	}
	for next := first; next <= last; {
		entries, err := old.Entries(next, last+1, chunkSize)
		if err != nil {
			return err
		}
		for i, e := range entries {
			if entries[i], err = c.convertEntry(e); err != nil {
				return fmt.Errorf("log entry %d: %w", e.GetIndex(), err)
			}
		}
		if err := converted.Save([]wal.Update{{Entries: entries}}); err != nil {
			return err
		}
		next += uint64(len(entries))
	}
	return converted.Save([]wal.Update{{State: state}})
}

func (c *conversion) convertEntry(e *pb.Entry) (_ *pb.Entry, err error) {
	if e.GetTerm() != c.term { // the rest of an unfinished batch will never arrive
		c.term, c.batch = e.GetTerm(), batch{}
	}
	data := e.GetData()
	switch {
	case e.GetType() == pb.EntryConfChange:
		data, err = convertChange(data)
	case e.GetType() != pb.EntryNormal:
		err = errors.New("unknown type")
	case len(data) != 0:
		data, err = c.convertStream(data)
	}
	if len(data) > raftbus.MaxConvertedEntrySize {
		err = errors.New("its change of the users or scripts is too large; run RAFT SNAPSHOT with the earlier build")
	}
	return &pb.Entry{Term: e.Term, Index: e.Index, Type: e.Type, Data: data}, err
}

func convertChange(data []byte) (_ []byte, err error) {
	change := new(pb.ConfChange)
	if err := proto.Unmarshal(data, change); err != nil {
		return nil, err
	}
	if change.Context, err = convertMembership(change.GetContext()); err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.Marshal(change)
}

func convertMembership(membership []byte) ([]byte, error) {
	return replaceField(membership, "format", []byte(strconv.Itoa(targetFormat)))
}

// replaceField returns a JSON object in which one field has another value.
func replaceField(object []byte, name string, value json.RawMessage) ([]byte, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(object, &fields); err != nil {
		return nil, err
	}
	if fields[name] == nil {
		return nil, fmt.Errorf("the field %q is missing", name)
	}
	fields[name] = value
	return json.Marshal(fields)
}
