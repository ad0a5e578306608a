package migrate

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
)

// flush runs what waits and saves the place, unless the stream is in the middle of a transaction.
func (f *follower) flush() error {
	if f.inTx || f.place.Offset == f.saved {
		return nil
	}
	if f.link != nil {
		f.place.ID, _ = f.link.position()
	}
	if !f.to.cluster() && f.lanes[0] == nil {
		f.lanes[0], f.order = &lane{}, []int{0} // the place alone
	}
	for len(f.order) > 0 {
		batches := make([]*batch, len(f.order))
		units := make([]*unit, len(f.order))
		for i, slot := range f.order {
			batches[i] = f.batch(slot, f.lanes[slot])
			units[i] = &batches[i].unit
		}
		if err := f.to.do(0, units...); err != nil {
			return err
		}
		f.report.changes.Add(int64(f.count))
		clear(f.lanes)
		f.order, f.bytes, f.count = f.order[:0], 0, 0
		for _, b := range batches {
			f.stamps[b.once.key] = b.once.value
			if err := f.repair(b); err != nil {
				return err
			}
		}
	}
	if f.to.cluster() {
		if err := f.savePlace(); err != nil {
			return err
		}
	}
	f.saved = f.place.Offset
	if f.link != nil {
		f.link.apply(f.saved)
		if f.asked {
			f.asked = false
			f.link.ack()
		}
	}
	return nil
}

// savePlace writes the place alone.
func (f *follower) savePlace() error {
	key, value := f.notes.place(), f.place.String()
	_, err := f.to.run(0, key, "SET", key, value)
	f.stamps[key] = value
	return err
}

// owned returns an error if another process has taken over, or if the target no longer has all that it had: a server
// was restarted with older data, or a replica that had not got everything has taken over. Then its place tells where to
// go on; in a cluster, of which the other servers are further, the copy begins again.
func (f *follower) owned() error {
	f.to.owned = nil
	defer func() { f.to.owned = f.owned }()
	keys := slices.Collect(maps.Keys(f.stamps))
	units := make([]*unit, len(keys))
	for i, key := range keys {
		units[i] = f.to.command(key, "GET", key)
	}
	if err := f.to.do(0, units...); err != nil {
		return err
	}
	lost := false
	for i, key := range keys {
		now := units[i].replies[0].Str
		if p, ok := readPlace(now); ok && p.Owner != f.place.Owner {
			return errTaken
		}
		lost = lost || turn(now) < turn(f.stamps[key])
	}
	if !lost {
		return nil
	}
	if f.to.cluster() {
		f.place.Copied = false
		if err := f.savePlace(); err != nil {
			return err
		}
	}
	return errRestarted
}

// batch is a lane as a transaction.
type batch struct {
	unit
	lane  *lane
	reply []int // for each reply the number of its change, or -1
}

// batch makes a transaction of a lane. It begins and ends in database 0, where the notes are.
func (f *follower) batch(slot int, l *lane) *batch {
	b := &batch{lane: l}
	add := func(change int, text []byte) {
		b.text = append(b.text, text...)
		b.reply = append(b.reply, change)
		b.n++
	}
	add(-1, resp.AppendCommand(nil, "MULTI"))
	db, at := 0, 0
	for i, c := range l.all {
		if c.db != db {
			db = c.db
			add(-1, resp.AppendCommand(nil, "SELECT", strconv.Itoa(db)))
		}
		add(i, l.text[at:at+c.size])
		at += c.size
	}
	if db != 0 {
		add(-1, resp.AppendCommand(nil, "SELECT", "0"))
	}
	f.place.Turn++
	b.slot, b.once = slot, &stamp{f.notes.place(), f.place.String()}
	if f.to.cluster() {
		b.once = &stamp{f.notes.slot(slot), fmt.Sprint(f.place.Copy, " ", f.place.Offset, " ", f.place.Turn)}
	}
	add(-1, resp.AppendCommand(nil, "SET", b.once.key, b.once.value))
	add(-1, resp.AppendCommand(nil, "EXEC"))
	return b
}

// repair looks for changes that the target has refused. Their keys are to be copied again; if that has prevented the
// others in the transaction, these come once more.
func (f *follower) repair(b *batch) error {
	failed := map[int]string{}
	aborted := ""
	note := func(reply int, v resp.Value) {
		if v.IsError() {
			failed[b.reply[reply]] = v.Str
		}
	}
	for i, v := range b.replies {
		switch {
		case b.at[i] < b.n-1:
			note(b.at[i], v)
		case v.IsError():
			aborted = v.Str
		default:
			for j, e := range v.Elems {
				note(j+1, e)
			}
		}
	}
	if text, ours := failed[-1]; ours || aborted != "" && len(failed) == 0 {
		return fmt.Errorf("the target refuses a transaction: %s%s", text, aborted)
	}
	if len(failed) == 0 {
		return nil
	}
	stream, at := f.db, 0
	defer func() { f.db = stream }()
	for i, c := range b.lane.all {
		text := b.lane.text[at : at+c.size]
		at += c.size
		reason, bad := failed[i]
		if !bad && aborted == "" {
			continue
		}
		args, err := aof.NewReader(bytes.NewReader(text), 0).Next()
		if err != nil {
			return err
		}
		f.db = c.from
		if !bad {
			f.add(b.slot, c.db, args)
			continue
		}
		row := cmdtable.Lookup(args[0])
		keys := keysOf(row, args, nil)
		if len(keys) == 0 {
			f.report.problem("%s: %s", args[0], reason)
			continue
		}
		key := args[keys[0].Pos]
		if bytes.HasPrefix(key, []byte(notesPrefix)) {
			return fmt.Errorf("the target refuses %s %s: %s", args[0], key, reason)
		}
		f.report.remark("%s %.100q: %s; the key will be copied again", args[0], key, reason)
		f.again(row, args)
	}
	return nil
}
