package changelog

import (
	"encoding/binary"
	"errors"
	"math"

	"vermilion/internal/keyspace"
)

// A Record is a piece of a Raft group's log: either a range of the replication stream, or a message from the leader to
// the other nodes, such as a change of the users. Its encoding, with numbers as unsigned varints, is
//
//	len(Kind) | DB | len(Data) | Kind | Data
//
// Messages never enter the replication stream. The stream gets one heartbeat after each, so that a replication offset
// still names exactly one state of the group.
type Record struct {
	Kind string // Commands, or the name under which the receiver of the message is registered
	DB   int    // the database to which a message refers
	Data []byte
}

// Commands is the Kind of a Record whose Data is whole RESP-encoded commands and transactions.
const Commands = ""

// Receipts is the Kind of a Record with the replies to the commands before it; see package relay. It changes no state,
// and the stream gets no heartbeat for it. The name is short because most writes through a relay have one.
const Receipts = "r"

const heartbeat = "*1\r\n$4\r\nPING\r\n"

// AppendHeader appends the part of the encoding that precedes Data.
func (r Record) AppendHeader(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(r.Kind)))
	dst = binary.AppendUvarint(dst, uint64(r.DB))
	dst = binary.AppendUvarint(dst, uint64(len(r.Data)))
	return append(dst, r.Kind...)
}

var errMalformedRecord = errors.New("a record is malformed")

// CutRecord decodes the record at the start of b. Its Data is a slice of b.
func CutRecord(b []byte) (r Record, rest []byte, err error) {
	var header [3]uint64
	for i := range header {
		number, size := binary.Uvarint(b)
		if size <= 0 {
			return r, nil, errMalformedRecord
		}
		header[i], b = number, b[size:]
	}
	kindSize, dataSize := header[0], header[2]
	if kindSize > uint64(len(b)) || dataSize > uint64(len(b))-kindSize || header[1] > math.MaxInt32 {
		return r, nil, errMalformedRecord
	}
	end := kindSize + dataSize
	return Record{Kind: string(b[:kindSize]), DB: int(header[1]), Data: b[kindSize:end]}, b[end:], nil
}

// LogRecord adds a message to the worker's current unit, or logs it as a unit of its own. The followers apply it before
// the commands of its transaction. It has no effect except on the leader of a Raft group. The worker must be inside the
// gate.
func (c *Log) LogRecord(w *keyspace.Worker, r Record) {
	if c.Committer == nil || !c.Replicating {
		return
	}
	target := w.LogTo
	w.LogTo = keyspace.ToGroup
	w.Log(r.DB, r.AppendHeader(nil), r.Data)
	w.LogTo = target
}

// bufferMessage is Log.record for the arguments that LogRecord has logged.
func bufferMessage(buffer *keyspace.Record, header, data []byte) {
	buffer.Text = append(buffer.Text, header...)
	buffer.Text = append(buffer.Text, data...)
	buffer.Commands = append(buffer.Commands, keyspace.RecordEntry{End: len(buffer.Text), To: keyspace.ToGroup})
}

// placedMessage is an encoded Record, and the offset in the units being delivered before which it belongs.
type placedMessage struct {
	encoded []byte
	offset  int
}

// toCommitter is the destination of a Raft leader's writes.
type toCommitter struct{ log *Log }

// Append passes units to the replication stream, and together with Log.messages to the Committer. The caller holds
// Log.mu. There is one piece, because nothing is borrowed in a Raft group.
func (t toCommitter) Append(pieces ...[]byte) (end int64) {
	c, units := t.log, pieces[0]
	records, start := c.records[:0], 0
	for _, m := range c.messages {
		message, _, _ := CutRecord(m.encoded) // LogRecord has encoded it
		records = append(records, Record{Kind: Commands, Data: units[start:m.offset]}, message)
		start = m.offset
	}
	records = append(records, Record{Kind: Commands, Data: units[start:]})
	if len(c.receipts) != 0 {
		records = append(records, Record{Kind: Receipts, Data: c.receipts})
	}
	end = c.Stream.Append(units)
	c.Committer.Append(records, end)
	if onMessage := c.OnMessage.Load(); c.mayPublish && onMessage != nil {
		_ = EachMessage(units, end-int64(len(units)), *onMessage) // this server has encoded them
	}
	clear(records) // release the buffers
	c.records, c.messages = records, nil
	return end
}
