package raftconvert

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"vermilion/internal/net/resp"
)

// A batch is a range of the replication stream, cut into entries at arbitrary bytes. An entry is
//
//	old:       kind (1 byte) | offset (8) | clock (8) | commands
//	format 4:  kind (1 byte) | offset (8) | clock (8) | private (8) | records
//
// offset is where the batch ends, in all of its entries. private counts the bytes of the batch that are no part of the
// stream.
//
// In formats 2 and 3, a message to the other nodes is a PING with an argument. A converted batch has one record with
// all its commands, and then the records for the messages. The PINGs stay, so that replicas and backups can continue at
// their offsets, but their arguments become spaces, as those readers have always seen them.
type batch struct {
	size     int64 // of the commands so far
	private  int
	messages [][]byte

	parser   resp.Parser
	unparsed []byte // the start of a command that continues in the next entry
}

const (
	entryEndsBatch = iota + 1
	entryContinues
)

const oldHeaderSize = 17

// convertStream converts the data of an entry that holds a batch, or a part of one.
func (c *conversion) convertStream(data []byte) ([]byte, error) {
	if len(data) < oldHeaderSize || (data[0] != entryEndsBatch && data[0] != entryContinues) {
		return nil, errors.New("unknown format")
	}
	b, header := &c.batch, data[:oldHeaderSize]
	end := int64(binary.LittleEndian.Uint64(header[1:]))
	var records []byte
	if b.size == 0 && end > c.offset {
		records = appendRecordHeader(nil, commandsKind, int(end-c.offset))
		b.private = len(records)
	}
	commands, err := b.add(data[oldHeaderSize:])
	if err != nil {
		return nil, err
	}
	records = append(records, commands...)
	var private uint64 // it is read only from the last entry
	if header[0] == entryEndsBatch {
		if c.offset+b.size != end || len(b.unparsed) != 0 {
			return nil, fmt.Errorf("it does not continue the stream at offset %d", c.offset)
		}
		size := len(records)
		for _, message := range b.messages {
			if records, err = c.state.convertMessage(records, message); err != nil {
				return nil, err
			}
		}
		private = uint64(b.private + len(records) - size)
		c.offset, c.batch = end, batch{}
	}
	return slices.Concat(header, binary.LittleEndian.AppendUint64(nil, private), records), nil
}

var noLimits = resp.Limits{MaxBulkLen: math.MaxInt64, MaxInline: math.MaxInt32, MaxMultibulk: math.MaxInt32}

// add collects the messages in the next part of the batch, and returns a copy of the part in which they are blank.
func (b *batch) add(part []byte) (public []byte, err error) {
	b.size += int64(len(part))
	public = bytes.Clone(part)
	start := -len(b.unparsed) // of the next command, relative to part
	b.unparsed = append(b.unparsed, part...)
	for len(b.unparsed) != 0 {
		from, to, isMessage := findMessage(b.unparsed)
		for i := max(start+from, 0); i < min(start+to, len(public)); i++ {
			public[i] = ' '
		}
		_, size, isComplete, err := b.parser.Next(nil, b.unparsed, &noLimits, true)
		if !isComplete {
			return public, err
		}
		if isMessage {
			b.messages = append(b.messages, bytes.Clone(b.unparsed[from:to]))
		}
		start, b.unparsed = start+size, b.unparsed[size:]
	}
	return public, nil
}

// findMessage returns the bounds of the message in the first command, which may be incomplete.
func findMessage(commands []byte) (from, to int, found bool) {
	rest, found := bytes.CutPrefix(commands, []byte("*2\r\n$4\r\nPING\r\n$"))
	if !found {
		return 0, 0, false
	}
	digits, rest, found := bytes.Cut(rest, []byte("\r\n"))
	size, err := strconv.Atoi(string(digits))
	if !found || err != nil {
		return 0, 0, false
	}
	from = len(commands) - len(rest)
	return from, from + size, true
}

// appendRecordHeader appends the start of a record of format 4.
func appendRecordHeader(dst []byte, kind string, size int) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(kind)))
	dst = append(dst, 0) // the database
	return append(binary.AppendUvarint(dst, uint64(size)), kind...)
}

func appendRecord(dst []byte, kind string, data []byte) []byte {
	return append(appendRecordHeader(dst, kind, len(data)), data...)
}
