package engine

import (
	"bytes"
	"fmt"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/changelog"
)

// A RecordHandler applies a group record on a follower; see changelog.Log.LogGroupRecord. It runs on an event loop,
// after all commands of the record's transaction. w is inside the gate and holds no locks, and must be left so. db is
// the database that is selected by then. The handler may retain data. An error counts as a failed command.
type RecordHandler func(w *keyspace.Worker, db *keyspace.DB, data []byte) error

// BindRecord registers the handler for a kind of group record. It must be called before the server starts.
func (e *Engine) BindRecord(kind string, h RecordHandler) { e.recordHandlers[kind] = h }

// BindExclusiveRecord is like BindRecord, for a handler that needs the gate exclusively. The handler must be
// idempotent. It runs before the commands of the record's transaction, because the applier cannot leave the gate
// between running a transaction and advancing the replication offset.
func (e *Engine) BindExclusiveRecord(kind string, h func(data []byte) error) {
	if e.exclusiveRecordHandlers == nil {
		e.exclusiveRecordHandlers = map[string]func([]byte) error{}
	}
	e.exclusiveRecordHandlers[kind] = h
}

// applyExclusively runs a handler of BindExclusiveRecord.
func (a *Applier) applyExclusively(handler func(data []byte) error, data []byte) error {
	l := a.session.Loop
	l.Engine.CloseGateBetweenScripts(l.Worker, a.ctx)
	defer l.Worker.OpenGate()
	if a.session.IsClosed() || a.ctx.Err() != nil { // the record will be applied again
		return nil
	}
	return handler(data)
}

// groupRecord is a group record that waits for the end of its transaction.
type groupRecord struct {
	kind string
	data []byte

	applied bool  // its handler is exclusive, and has run
	err     error // the result of that
}

// intercept handles the commands of a stream that do not go through dispatch, and reports whether c is one of them.
func (a *Applier) intercept(c *command.Ctx, row *cmdtable.Row) bool {
	a.wrote = a.wrote || mayChangeData(row)
	switch {
	case row == replconfRow:
		a.link.Acknowledge() // the only REPLCONF that a master sends is GETACK
		a.session.appendPendingPush(c)
	case row == pingRow && len(c.Args) == 2 && a.origin.hasGroupRecords:
		kind, data := changelog.ParseGroupRecord(c.Args[1])
		r := groupRecord{kind: kind}
		if handler := a.session.Loop.Engine.exclusiveRecordHandlers[kind]; handler != nil {
			r.applied, r.err = true, a.applyExclusively(handler, data)
		} else {
			r.data = bytes.Clone(data)
		}
		a.records = append(a.records, r)
	default:
		return false
	}
	return true
}

// applyRecords passes the waiting group records to their handlers.
func (a *Applier) applyRecords() {
	l := a.session.Loop
	for _, r := range a.records {
		err := fmt.Errorf("this server does not know the kind %q", r.kind)
		if r.applied {
			err = r.err
		} else if handler := l.Engine.recordHandlers[r.kind]; handler != nil {
			err = handler(l.Worker, a.session.DB, r.data)
		}
		if err != nil {
			var failed command.Ctx
			failed.Error("ERR applying a group record: " + err.Error())
			a.link.Failed(&failed, pingRow)
		}
	}
	a.records = nil
}
