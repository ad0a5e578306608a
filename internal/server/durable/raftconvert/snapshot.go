package raftconvert

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"io"

	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/base/crc"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/protocol/raftgroup"
)

// The auxiliary fields of a snapshot file. Format 4 has only the first, with another encoding.
const (
	stateField = "raft-state"
	cacheField = "raft-script-cache"
)

// convertSnapshot converts the file of a snapshot, and changes its description to match.
func (c *conversion) convertSnapshot(snapshot *pb.Snapshot) error {
	var old struct {
		Offset     int64
		Membership json.RawMessage
		File       raftgroup.SnapshotFile
	}
	var group struct{ History string }
	if err := json.Unmarshal(snapshot.GetData(), &old); err != nil {
		return err
	}
	if err := json.Unmarshal(old.Membership, &group); err != nil {
		return err
	}
	c.history = group.History
	c.term, c.offset = snapshot.GetMetadata().GetTerm(), old.Offset
	file, err := c.to.CreateSnapshot(func(out io.Writer) error {
		return c.from.ReadSnapshot(context.Background(), old.File, func(in io.Reader) error {
			return c.convertRDB(out, in, old.File.Size)
		})
	})
	if err != nil {
		return err
	}
	membership, err := convertMembership(old.Membership)
	if err != nil {
		return err
	}
	if snapshot.Data, err = replaceField(snapshot.GetData(), "membership", membership); err != nil {
		return err
	}
	description, _ := json.Marshal(file) // cannot fail
	snapshot.Data, err = replaceField(snapshot.GetData(), "file", description)
	return err
}

// convertRDB copies an RDB file of the given size. It reads the state from the auxiliary fields at its start, and
// replaces them. Everything else stays as it is, except for the checksum at the end.
func (c *conversion) convertRDB(out io.Writer, in io.Reader, size int64) error {
	const checksumSize = 8
	var read bytes.Buffer // includes what the reader has read ahead
	reader := rdb.NewReader(io.TeeReader(in, &read), rdb.ReadOptions{MaxBuffered: -1})
	var head []byte
	var cachedScripts []string
	var headEnd int64
	for {
		r, err := reader.Next()
		if err != nil {
			return err
		}
		if r.Kind != rdb.RecordAux {
			break
		}
		switch string(r.Name) {
		case stateField:
			c.state, err = parseItems(string(r.Aux))
		case cacheField:
			cachedScripts, err = splitWords(string(r.Aux))
		default: // the first is the server's version, and so comes with the signature of the file
			head = append(head, read.Bytes()[headEnd:reader.Offset()]...)
		}
		if err != nil {
			return err
		}
		headEnd = reader.Offset()
	}
	fields := rdb.NewWriter(nil, rdb.WriteOptions{})
	fields.Append(head)
	fields.Aux(stateField, string(c.state.snapshot(cachedScripts)))
	body := io.LimitReader(io.MultiReader(bytes.NewReader(read.Bytes()[headEnd:]), in), size-headEnd-checksumSize)
	var sum checksum
	if _, err := io.Copy(io.MultiWriter(out, &sum), io.MultiReader(bytes.NewReader(fields.Take()), body)); err != nil {
		return err
	}
	return binary.Write(out, binary.LittleEndian, sum)
}

// checksum is the checksum of the RDB data that has been written to it.
type checksum uint64

func (sum *checksum) Write(p []byte) (int, error) {
	*sum = checksum(crc.CRC64(uint64(*sum), p))
	return len(p), nil
}
