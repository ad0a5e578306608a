package migrate

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
)

// follower applies a stream of changes to the target, each exactly once. It gathers them by slot, outside of clusters
// in one lane, and runs each lane as a transaction that also sets the lane's place.
//
//	INCR a  SET b 1  INCR a     MULTI  INCR a  INCR a  SET redis-migrate:src{tag of a} 17  EXEC
//	                            MULTI  SET b 1         SET redis-migrate:src{tag of b} 17  EXEC
//
// What has keys in several slots, or has failed, cannot be followed so: the keys that it changes are copied again at
// the end.
type follower struct {
	to     *client
	shard  shard
	scope  *Scope
	notes  notes
	report *report
	link   *link // where the stream comes from; nil: a file
	place  place // after the last whole transaction that was taken

	db    int // that the stream has selected
	inTx  bool
	asked bool  // the source wants to know how far the target is
	at    int64 // where the command ends that is being taken
	lanes map[int]*lane
	order []int // the slots of lanes
	bytes int   // in lanes
	count int   // changes in lanes
	saved int64 // the place that the target has

	dbs    map[int]bool      // that the target has
	stamps map[string]string // the places that the target has said to have, by key
	seen   map[int]int64     // after an interruption: slots whose place was further than the common one
	stale  map[string]bool   // notes of keys that are to be copied again: what the target has under them is of no use
}

// lane is changes to one slot that wait.
type lane struct {
	text []byte // commands, in RESP
	all  []change
}

// change is one command of a lane.
type change struct {
	from, db int // the database in the source and in the target
	size     int // bytes of text
}

// A batch ends after so many bytes or changes, though more are there.
const (
	batchBytes   = 1 << 20
	batchChanges = 2000
)

// run follows a stream to its end: io.EOF, or aof.ErrTruncated in the middle of a command.
func (f *follower) run(in *aof.Reader) error {
	for {
		args, err := in.Next()
		switch {
		case err == io.EOF || errors.Is(err, aof.ErrTruncated):
			if flushed := f.flush(); flushed != nil {
				return flushed
			}
			return err
		case err != nil:
			return fmt.Errorf("changes up to byte %d: %w", in.Offset(), err)
		}
		if err := f.take(args, in.Offset()); err != nil {
			return err
		}
	}
}

// recall learns what the last run has noted: keys to be copied again, and from a cluster which slots were further than
// the common place.
func (f *follower) recall() error {
	f.seen = map[int]int64{}
	all, err := f.to.again(f.notes)
	for _, note := range all {
		f.stale[note] = true
	}
	if err != nil || !f.to.cluster() {
		return err
	}
	units := make([]*unit, crc.Slots)
	for slot := range units {
		name := f.notes.slot(slot)
		units[slot] = f.to.command(name, "GET", name)
	}
	err = f.to.do(0, units...)
	for slot, u := range units {
		var copied string
		var offset int64
		if len(u.replies) == 0 {
			continue
		}
		if n, _ := fmt.Sscan(u.replies[0].Str, &copied, &offset); n == 2 && copied == f.place.Copy && offset > f.place.Offset {
			f.seen[slot] = offset
		}
	}
	return err
}

// take takes a command, which ends at an offset.
func (f *follower) take(args [][]byte, offset int64) error {
	name := "" // of a command that is not known
	row := cmdtable.Lookup(args[0])
	if row != nil && row.Accepts(args) {
		name = row.Name
	}
	f.at = offset
	switch name {
	case "multi":
		f.inTx = true
	case "exec":
		f.inTx = false
	case "select":
		f.db, _ = strconv.Atoi(string(args[1])) // the source has executed it, so it is a number
	case "ping":
	case "replconf":
		f.asked = true
	default:
		if err := f.change(row, name, args); err != nil {
			return err
		}
	}
	if f.inTx {
		return nil
	}
	f.place.Offset, f.place.DB = offset, f.db
	if f.bytes >= batchBytes || f.count >= batchChanges {
		return f.flush()
	}
	return nil
}

// change takes a command that may change data.
func (f *follower) change(row *cmdtable.Row, name string, args [][]byte) error {
	switch name {
	case "flushall", "flushdb":
		return f.wipe(name == "flushall")
	case "function", "script":
		return f.library(name, args)
	case "swapdb":
		f.swap(args)
		return nil
	case "xadd":
		args = withoutIdempotency(args)
		if args == nil {
			return nil
		}
	}
	db, ok := f.scope.db(f.db)
	if !ok {
		return nil
	}
	if !f.dbs[db] { // a SELECT that fails in a transaction would have the rest of it change another database
		if _, err := f.to.run(db, "", "PING"); err != nil {
			return fmt.Errorf("the target has no database %d: %w", db, err)
		}
		f.dbs[db] = true
	}
	var waited time.Duration
	if f.link != nil {
		waited = f.link.waited(f.at)
	}
	prolong(name, args, waited)
	if !f.otherDB(name, args) {
		f.again(row, args)
		return nil
	}
	var room [8]cmdtable.KeyRef
	keys := keysOf(row, args, room[:0])
	if len(keys) == 0 {
		f.keyless(db, name, args)
		return nil
	}
	if f.usesStale(keys, args) {
		f.again(row, args)
		return nil
	}
	slot, wanted := -1, 0
	for _, k := range keys {
		if !f.scope.wants(args[k.Pos]) {
			continue
		}
		wanted++
		switch s := f.to.slot(args[k.Pos]); slot {
		case -1, s:
			slot = s
		default:
			slot = -2
		}
	}
	switch {
	case wanted == 0:
	case wanted == len(keys) && slot >= 0:
		var expire [][]byte
		if name == "set" && f.to.format < 10 {
			args, expire = withoutPXAT(args)
		}
		f.add(slot, db, args)
		if expire != nil {
			f.add(slot, db, expire)
		}
	default:
		f.split(row, name, db, args)
	}
	return nil
}

// withoutPXAT makes two commands of SET key value PXAT time: Redis 7.0 sends every SET with a time so, and servers
// before 6.2 do not know it.
func withoutPXAT(args [][]byte) (set, expire [][]byte) {
	at := len(args) - 2
	if at < 3 || !bytes.EqualFold(args[at], []byte("PXAT")) {
		return args, nil
	}
	return args[:at], [][]byte{[]byte("PEXPIREAT"), args[1], args[at+1]}
}

// withoutIdempotency removes IDMP or IDMPAUTO from a replicated XADD, because only a master may send these with an ID.
// It returns nil if the ID is still "*": then the source has recognized a duplicate and added nothing.
func withoutIdempotency(args [][]byte) [][]byte {
	from, to := 0, 0
	for i := 2; i < len(args); i++ {
		switch word := strings.ToLower(string(args[i])); word {
		case "idmp":
			from, to = i, i+3
			i += 2
		case "idmpauto":
			from, to = i, i+2
			i++
		case "maxlen", "minid", "limit":
			i++
			if i < len(args) && (string(args[i]) == "~" || string(args[i]) == "=") {
				i++
			}
		case "nomkstream", "keepref", "delref", "acked":
		default: // the ID
			if from == 0 {
				return args
			}
			if word == "*" {
				return nil
			}
			return slices.Concat(args[:from], args[to:])
		}
	}
	return args
}

// keysOf returns the keys of a command. One that is not known is taken to have one, as most have.
func keysOf(row *cmdtable.Row, args [][]byte, room []cmdtable.KeyRef) []cmdtable.KeyRef {
	switch {
	case row != nil && row.Accepts(args):
		return row.RoutingKeys(args, room)
	case len(args) > 1:
		return append(room, cmdtable.KeyRef{Pos: 1, Flags: cmdtable.RW})
	}
	return nil
}

// split takes apart a command whose keys are not in one slot, or not all wanted.
func (f *follower) split(row *cmdtable.Row, name string, db int, args [][]byte) {
	step := map[string]int{"del": 1, "unlink": 1, "mset": 2}[name]
	if step == 0 {
		f.again(row, args)
		return
	}
	for i := 1; i+step <= len(args); i += step {
		if f.scope.wants(args[i]) {
			f.add(f.to.slot(args[i]), db, append([][]byte{args[0]}, args[i:i+step]...))
		}
	}
}

// keyless takes a command without keys.
func (f *follower) keyless(db int, name string, args [][]byte) {
	switch {
	case name == "publish":
		f.add(f.to.slot(args[1]), db, args)
	case !f.to.cluster() && f.scope.Match == "":
		f.add(0, db, args)
	default:
		f.report.problem("%s has no keys, nobody knows what it changes: not followed", args[0])
	}
}

// swap follows SWAPDB.
func (f *follower) swap(args [][]byte) {
	var there [2]int
	wanted := 0
	for i := range there {
		from, _ := strconv.Atoi(string(args[i+1])) // the source has executed it
		db, ok := f.scope.db(from)
		there[i] = db
		if ok {
			wanted++
		}
	}
	switch wanted {
	case 2:
		f.add(0, 0, [][]byte{args[0], strconv.AppendInt(nil, int64(there[0]), 10), strconv.AppendInt(nil, int64(there[1]), 10)})
	case 1:
		f.report.problem("SWAPDB %s %s: only one of them is moved, and has the keys from before", args[1], args[2])
	}
}

// otherDB changes the number of a second database among the arguments to that of the target. It returns false if that
// is not wanted.
func (f *follower) otherDB(name string, args [][]byte) bool {
	at := 0
	switch name {
	case "move":
		at = 2
	case "copy":
		for i := 3; i+1 < len(args); i++ {
			if bytes.EqualFold(args[i], []byte("db")) {
				at = i + 1
			}
		}
	}
	if at == 0 {
		return true
	}
	from, _ := strconv.Atoi(string(args[at])) // the source has executed it
	db, ok := f.scope.db(from)
	args[at] = strconv.AppendInt(nil, int64(db), 10)
	return ok
}

// add puts a command into a slot's lane.
func (f *follower) add(slot, db int, args [][]byte) {
	if f.at <= f.seen[slot] {
		return
	}
	l := f.lanes[slot]
	if l == nil {
		l = &lane{}
		f.lanes[slot] = l
		f.order = append(f.order, slot)
	}
	before := len(l.text)
	l.text = resp.AppendCommandArgs(l.text, args)
	size := len(l.text) - before
	l.all = append(l.all, change{f.db, db, size})
	f.bytes += size
	f.count++
}

// again notes the keys that a command changes, to be copied again.
func (f *follower) again(row *cmdtable.Row, args [][]byte) {
	for _, k := range keysOf(row, args, nil) {
		key := args[k.Pos]
		note := againNote(f.db, key)
		if k.Flags&(cmdtable.RO|cmdtable.NotKey) != 0 || !f.scope.wants(key) || f.stale[note] {
			continue
		}
		f.stale[note] = true
		slot := f.to.slot(key)
		f.add(slot, 0, [][]byte{[]byte("SADD"), []byte(f.notes.again(slot, f.to.cluster())), []byte(note)})
	}
}

func againNote(db int, key []byte) string { return strconv.Itoa(db) + " " + string(key) }

// usesStale says whether a command has to do with a key that is to be copied again: what it changes then has to be,
// too.
func (f *follower) usesStale(keys []cmdtable.KeyRef, args [][]byte) bool {
	return len(f.stale) > 0 && slices.ContainsFunc(keys, func(k cmdtable.KeyRef) bool { return f.stale[againNote(f.db, args[k.Pos])] })
}

// wipe follows FLUSHDB and FLUSHALL. It deletes keys one by one: the target may have others. Should it be interrupted,
// it comes again, and whatever was changed before it is gone then, too.
func (f *follower) wipe(all bool) error {
	if !f.inTx {
		if err := f.flush(); err != nil {
			return err
		}
	}
	dbs, err := f.to.databases()
	for db := range dbs {
		from, ok := f.scope.source(db)
		if !ok || !all && from != f.db {
			continue
		}
		for _, l := range f.lanes {
			l.drop(from)
		}
		clear(f.seen) // of what those slots had, nothing is left
		err := f.to.scan(db, f.scope.Match, func(keys []string) error {
			return f.to.remove(db, slices.DeleteFunc(keys, func(key string) bool { return !f.owns(key) }))
		})
		if err != nil {
			return err
		}
	}
	return err
}

// owns says whether a key of the target comes from this source.
func (f *follower) owns(key string) bool {
	return f.scope.wants([]byte(key)) && f.shard.has([]byte(key))
}

// drop removes the changes to a database of the source.
func (l *lane) drop(db int) {
	old, at := *l, 0
	*l = lane{}
	for _, c := range old.all {
		if c.from != db {
			l.text = append(l.text, old.text[at:at+c.size]...)
			l.all = append(l.all, c)
		}
		at += c.size
	}
}

// library follows FUNCTION and SCRIPT, which concern every server. They may come twice after an interruption.
func (f *follower) library(name string, args [][]byte) error {
	words := make([]string, len(args))
	for i, a := range args {
		words[i] = string(a)
	}
	if name == "function" && strings.EqualFold(words[1], "load") && len(words) == 3 {
		words = []string{"FUNCTION", "LOAD", "REPLACE", words[2]}
	}
	err := f.to.everywhere(0, words...)
	if reply, ok := err.(replyError); ok && !reply.hopeless() {
		if !strings.Contains(string(reply), "not found") { // deleted already
			f.report.problem("%s %s: %s", words[0], words[1], reply)
		}
		return nil
	}
	return err
}
