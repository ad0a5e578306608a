package changelog

import (
	"bytes"
	"strconv"

	"vermilion/internal/base/num"
	"vermilion/internal/persist/journal"
	"vermilion/internal/protocol/replication"
)

// A replica's journal records its exact position after each read from the master that has changed data:
//
//	#POSITION:<offset> <db>[ <replication ID>]    the ID only if it is new in this part
//	#POSITION:                                    the replica cannot resume
//
// The master's writes are unfinished frames until then. So a replay ends with a position, unless the replica's own
// clients have written since, and the master sends again what the replay has left out.
const positionPrefix = "#POSITION:"

// journalState is what the log knows about the end of the journal. Log.mu guards it.
type journalState struct {
	isUnfinished  bool   // a replay must not end here
	lacksPosition bool   // commands follow the last position
	id            string // the last replication ID in this part
	buf           []byte
}

// toJournal is the destination of the sink Log.Journal. The caller of Append holds Log.mu.
type toJournal struct {
	log    *Log
	writer *journal.Writer
}

func (t toJournal) Append(pieces ...[]byte) (end int64) {
	return t.writer.Append(t.log.journal.isUnfinished || t.log.Journal.inUnit, pieces...)
}

// SetJournal attaches w as the journal, or detaches the journal if w is nil. Its positions must continue those of the
// previous one. SetJournal must be called again when the journal begins a new part, which cannot rely on the previous
// one for its database and lineage. Journal.End is 0 until the next write. The gate must be held exclusively.
func (c *Log) SetJournal(w *journal.Writer) {
	c.journalWriter.Store(w)
	c.journal.isUnfinished, c.journal.id = false, ""
	c.Journal.End.Store(0)
	if w == nil {
		c.Attach(&c.Journal, nil)
	} else {
		c.Attach(&c.Journal, toJournal{c, w})
	}
	c.annotateLineage(&c.Journal)
}

// JournalWriter returns the argument of the last call of SetJournal. Any goroutine may call it.
func (c *Log) JournalWriter() *journal.Writer { return c.journalWriter.Load() }

// annotatePosition records a replica's position in the journal, if that has changed its data or its ID. The caller must
// hold mu, and apply the master's stream.
func (c *Log) annotatePosition() {
	j := &c.journal
	at, ok := c.Position()
	if c.Journal.dst == nil || (!j.lacksPosition && (!ok || at.ID == j.id)) {
		return
	}
	b := append(j.buf[:0], positionPrefix...)
	if ok {
		b = strconv.AppendInt(b, at.Offset, 10)
		b = strconv.AppendInt(append(b, ' '), int64(at.DB), 10)
		if at.ID != j.id {
			b, j.id = append(append(b, ' '), at.ID...), at.ID
		}
	}
	j.buf, j.isUnfinished, j.lacksPosition = append(b, "\r\n"...), false, false
	c.Journal.End.Store(c.appendTo(&c.Journal, j.buf, nil))
}

// readPosition reads what follows positionPrefix.
func (r *LineageReader) readPosition(text []byte) {
	offset, text, _ := bytes.Cut(text, []byte(" "))
	db, id, hasID := bytes.Cut(text, []byte(" "))
	if hasID {
		r.position.ID = string(id)
	}
	index, isDB := num.ParseInt(db)
	r.position.DB = int(index)
	r.position.Offset, r.hasPosition = num.ParseInt(offset)
	r.hasPosition = r.hasPosition && isDB
}

// Position returns the exact position in the master's stream of the data that has been read, if a replica has recorded
// one.
func (r *LineageReader) Position() (at replication.Position, ok bool) {
	return r.position, r.hasPosition && (!r.lineage.Known() || r.lineage.Current().ID == r.position.ID)
}
