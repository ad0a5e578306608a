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

// groupRecord is a group record that waits for the end of its transaction.
type groupRecord struct {
	kind string
	data []byte
}

// intercept handles the commands of a stream that do not go through dispatch, and reports whether c is one of them.
func (a *Applier) intercept(c *command.Ctx, row *cmdtable.Row) bool {
	switch {
	case row == replconfRow:
		a.link.Acknowledge() // the only REPLCONF that a master sends is GETACK
		a.session.appendPendingPush(c)
	case row == pingRow && len(c.Args) == 2 && a.origin.hasGroupRecords:
		kind, data := changelog.ParseGroupRecord(c.Args[1])
		a.records = append(a.records, groupRecord{kind, bytes.Clone(data)})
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
		if handler := l.Engine.recordHandlers[r.kind]; handler != nil {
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
