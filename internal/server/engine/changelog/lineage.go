package changelog

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"

	"vermilion/internal/base/num"
	"vermilion/internal/keyspace"
	"vermilion/internal/protocol/replication"
)

// Lineage returns the record of which writes the dataset contains. Any goroutine may call it, but the result is exact
// only while no command runs.
func (c *Log) Lineage() replication.Lineage {
	lastWrite := c.lastWrite.Load() // read first, so that it does not exceed the offset
	return replication.Lineage{Timelines: c.Stream.Timelines(), LastWrite: lastWrite, Gap: c.gap.Load()}
}

// SetLineage sets the lineage of a dataset that has been loaded, after Restart. The gate must be held exclusively.
func (c *Log) SetLineage(l replication.Lineage) {
	c.Stream.SetTimelines(l.Timelines)
	c.setLastWrite(min(l.LastWrite, c.Stream.State().Offset))
	c.gap.Store(l.Gap)
	c.ownsGap.Store(false)
	c.AnnotateLineage()
}

// NoteGap records that a replica's data no longer follows from its replication stream; see replication.Lineage.Gap.
// The caller must be inside the gate.
func (c *Log) NoteGap() {
	if !c.ownsGap.Load() && c.ownsGap.CompareAndSwap(false, true) {
		c.gap.Store(1 + rand.Int64N(1<<61))
		c.AnnotateLineage()
	}
}

// NoteWrite records that the replication stream ends with a command that has changed data.
func (c *Log) NoteWrite() { c.setLastWrite(c.Replicas.End.Load()) }

func (c *Log) setLastWrite(offset int64) {
	c.lastWrite.Store(offset)
	c.lastAddition.Store(offset)
}

// LastAddition is like Lineage.LastWrite, but disregards the single keys that this process has deleted as a master.
func (c *Log) LastAddition() int64 { return c.lastAddition.Load() }

// noteWrites records the changes among the commands that a master has just appended to its stream.
func (c *Log) noteWrites(r *keyspace.Record) {
	start := 0
	for _, cmd := range r.Commands {
		text := r.Text[start:cmd.End]
		start = cmd.End
		if cmd.To != keyspace.ToAll || cmd.IsMulti || cmd.IsExec {
			continue
		}
		if !bytes.HasPrefix(text, delPrefix) && !bytes.HasPrefix(text, unlinkPrefix) {
			c.NoteWrite()
			return
		}
		c.lastWrite.Store(c.Replicas.End.Load())
	}
}

// The commands with which expiry and eviction are propagated.
var (
	delPrefix    = []byte("*2\r\n$3\r\nDEL\r\n")
	unlinkPrefix = []byte("*2\r\n$6\r\nUNLINK\r\n")
)

// ResetHistory gives the stream a new replication ID from which no replica can resume. The gate must be held
// exclusively.
func (c *Log) ResetHistory() {
	c.Stream.ResetHistory()
	c.BeginTimeline()
}

// BeginTimeline must be called after the server has given the stream a new replication ID. The gate must be held
// exclusively.
func (c *Log) BeginTimeline() {
	c.ownsGap.Store(false)
	// Without a backlog, a master's writes do not enter the stream. Assume that there are some, so that no other
	// dataset appears to contain them.
	if c.IsMaster && !c.Stream.State().Active && c.Lineage().Known() {
		c.Replicas.End.Store(c.Stream.Skip(1))
		c.NoteWrite()
	}
	c.AnnotateLineage()
}

// The append-only file and the journal of a replicated dataset record the lineage in annotations, which Redis ignores:
//
//	#LINEAGE:<lineage>    at the start and the end of a file, and when the replication ID changes
//	#OFFSET:<LastWrite>   after writes
//
// The file and the stream mostly consist of the same bytes. A reader therefore adds the size of each command to
// LastWrite, and the second annotation is needed only where that gives a wrong result.
//
// A crash can separate a command from its annotation. The result is then slightly off, so it serves to compare
// datasets, but never to resume a stream.
const (
	lineagePrefix = "#LINEAGE:"
	offsetPrefix  = "#OFFSET:"
)

// annotations is what a reader of the append-only file knows at its end.
type annotations struct {
	active    bool // the file has a lineage
	lastWrite int64
	commands  int64 // bytes of the commands that lastWrite does not include yet
	buf       []byte
}

// AnnotateLineage appends the lineage, if there is one, to the append-only file and the journal. The caller must be
// inside the gate.
func (c *Log) AnnotateLineage() {
	c.annotateLineage(&c.File)
	c.annotateLineage(&c.Journal)
}

func (c *Log) annotateLineage(file *Sink) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.Lineage()
	file.annotated = annotations{active: file.dst != nil && l.Known(), lastWrite: l.LastWrite}
	if file.annotated.active {
		// End stays, because WAITAOF must not wait for a sync that no write asks for.
		c.appendTo(file, []byte(lineagePrefix+l.String()+"\r\n"), nil)
	}
}

// AnnotateOffset brings the annotations of a replica's files up to date. w is the worker that applies the master's
// stream, and must be between two commands. isApplied is false while a script of the stream is suspended.
func (c *Log) AnnotateOffset(w *keyspace.Worker, isApplied bool) {
	if c.File.dst == nil && c.Journal.dst == nil {
		return
	}
	w.Commit()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.annotateOffset()
	if isApplied {
		c.annotatePosition()
	}
}

// annotateOffset is AnnotateOffset for callers that hold mu.
func (c *Log) annotateOffset() {
	for _, file := range [...]*Sink{&c.File, &c.Journal} {
		a := &file.annotated
		if !a.active || a.commands == 0 {
			continue
		}
		lastWrite := c.lastWrite.Load()
		if lastWrite != a.lastWrite+a.commands {
			a.buf = strconv.AppendInt(append(a.buf[:0], offsetPrefix...), lastWrite, 10)
			a.buf = append(a.buf, "\r\n"...)
			file.End.Store(c.appendTo(file, a.buf, nil))
		}
		a.lastWrite, a.commands = lastWrite, 0
	}
}

// A LineageReader reconstructs the lineage from an append-only file. The zero value is ready to use.
type LineageReader struct {
	lineage replication.Lineage
	pending int64 // bytes of an unfinished transaction

	position    replication.Position
	hasPosition bool // no command has followed it
}

// Base sets the lineage of the file's base, which counts if the first annotation has not reached the disk.
func (r *LineageReader) Base(l replication.Lineage) { r.lineage = l }

// Annotation reads a line that starts with "#".
func (r *LineageReader) Annotation(line []byte) {
	line = bytes.TrimSpace(line)
	if text, ok := bytes.CutPrefix(line, []byte(lineagePrefix)); ok {
		r.lineage = replication.ParseLineage(string(text))
	} else if text, ok := bytes.CutPrefix(line, []byte(offsetPrefix)); ok {
		if r.lineage.LastWrite, ok = num.ParseInt(text); !ok {
			r.lineage = replication.Lineage{}
		}
	} else if text, ok := bytes.CutPrefix(line, []byte(positionPrefix)); ok {
		r.readPosition(text)
	}
}

// Command counts a command. queued is true if it waits for the end of a transaction.
func (r *LineageReader) Command(args [][]byte, queued bool) {
	r.hasPosition = false
	if !r.lineage.Known() {
		return
	}
	r.pending += headerSize(len(args))
	for _, arg := range args {
		r.pending += headerSize(len(arg)) + int64(len(arg)+len("\r\n"))
	}
	if !queued {
		r.lineage.LastWrite += r.pending
		r.pending = 0
	}
}

// headerSize returns the size of a RESP line that announces the length n.
func headerSize(n int) int64 {
	size := int64(len("$0\r\n"))
	for ; n >= 10; n /= 10 {
		size++
	}
	return size
}

// Lineage returns the lineage of the data that has been read.
func (r *LineageReader) Lineage() replication.Lineage {
	l := r.lineage
	if !replication.LineageAt(l.Current().ID, l.LastWrite).Known() {
		return replication.Lineage{} // there is none, or an offset is damaged
	}
	l.Timelines = slices.Clone(l.Timelines)
	l.Timelines[len(l.Timelines)-1].End = max(l.Current().End, l.LastWrite)
	return l
}
