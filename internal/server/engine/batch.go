package engine

import (
	"math"

	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/storage/entry"
)

// maxBatch is how many commands of a pipeline are parsed before the first of them runs.
const maxBatch = keyspace.MaxPrefetch

// retainedArgs is how many arguments a loop always keeps memory for.
const retainedArgs = 4096

// shrinkArgv gives back the memory that commands with very many arguments have left, once none came between two ticks:
// a client that goes on sending them is spared the allocations.
func (l *Loop) shrinkArgv() {
	if cap(l.Argv) > retainedArgs && l.peakArgs < cap(l.Argv)/4 && l.ScriptCaller == nil {
		l.Argv, l.refs, l.Ctx.Keys = nil, nil, nil
	}
	l.peakArgs = 0
}

// ParsedCommand is a command of a batch.
type ParsedCommand struct {
	from, to  int // arguments in Loop.Argv
	end       int // bytes of input up to and with it
	Size      int // its own bytes
	row       *cmdtable.Row
	key       int  // its only key is this one of Loop.keys, counted from 1; 0: it is not hashed yet
	fast      bool // it can run without questions; see runFastPath
	routed    bool // all keys of the line are in Ctx.Keys; see Redirect
	keyScoped bool // it runs a script that needs only the locks of its keys
}

// keyPositions is, by row ID, where the key stands of commands that have exactly one at a fixed place; 0 for the
// others.
func keyPositions() []int {
	at := make([]int, cmdtable.Count())
	for _, row := range cmdtable.All() {
		if row.Lock != cmdtable.LockKeys || row.Flags&cmdtable.MovableKeys != 0 {
			continue
		}
		if first, last, _ := row.FirstLastStep(); first == last {
			at[row.ID] = first
		}
	}
	return at
}

// parseBatch parses the complete commands at the start of in, up to maxBatch, into l.batch. ahead is how many bytes
// they take, empty commands behind them included; more says that there may be further ones. Bytes that are no command
// are left in l.badInput, to be answered after what came before them.
func (l *Loop) parseBatch(s *Session, in []byte) (parsed int, more bool) {
	l.peakArgs = max(l.peakArgs, len(l.Argv))
	l.badInput = nil
	limit := maxBatch
	authenticated := !s.needsAuth()
	if !authenticated || s.Conn.HasReceiveBuffer() { // AUTH changes the limits for what follows; see also receiveInPlace
		limit = 1
	}
	limits := &l.Limits
	if s.replicates() || s.Auth.Peer { // another node sends a definition of any size as one argument
		limits = &masterLimits
	}
	l.batch, l.Argv = l.batch[:0], l.Argv[:0]
	for more = true; more && len(l.batch) < limit; {
		if limit > 1 && s.Parser.BetweenCommands() {
			parsed += l.parseComplete(in, parsed, limits)
			if len(l.batch) == maxBatch {
				break
			}
		}
		from := len(l.Argv)
		argv, n, ok, err := s.Parser.Next(l.Argv, in[parsed:], limits, authenticated)
		l.Argv = argv
		if !ok {
			l.badInput, more = err, false
			if err == nil && !s.replicates() { // whose arguments have no limit: memory for them comes as they arrive
				s.Conn.Want(s.Parser.Want())
			}
			break
		}
		if s.Parser.Inline && s.Roles.Master != nil && len(argv) != from {
			l.badInput, more = errMasterInline, false
			break
		}
		parsed += n
		if len(argv) == from {
			continue
		}
		row := l.Engine.Commands.Lookup(argv[from])
		l.batch = append(l.batch, ParsedCommand{from: from, to: len(argv), end: parsed, Size: n, row: row})
		if s.Parser.Inline {
			break // its words may lie in memory that the parser uses again
		}
	}
	return parsed, more
}

// discardLookahead forgets what gather has parsed beyond the last command that ran. After RESET has logged a session
// out, that input must be parsed again under the limits for unauthenticated clients.
func (l *Loop) discardLookahead(s *Session) {
	l.badInput = nil
	s.Parser.Reset()
	s.Conn.Want(0)
}

// parseComplete adds the complete commands at in[from:] to the batch, as far as there is room, and returns their
// length.
func (l *Loop) parseComplete(in []byte, from int, limits *resp.Limits) (length int) {
	var lines [maxBatch]resp.Line
	first := len(l.Argv)
	n, argv := resp.ParseBatch(lines[len(l.batch):], l.Argv, in[from:], limits)
	l.Argv = argv
	var row *cmdtable.Row
	for _, line := range lines[len(l.batch):][:n] {
		if !line.SameName {
			row = l.Engine.Commands.Lookup(argv[first])
		}
		l.batch = append(l.batch, ParsedCommand{
			from: first, to: line.Args, end: from + line.End, Size: line.End - length, row: row,
		})
		first, length = line.Args, line.End
	}
	return length
}

// prefetch hashes the keys of the batch's commands that have one, and brings their data into the cache. A batch of one
// has no other command whose waits for memory could overlap with its own.
func (l *Loop) prefetch() {
	l.keys, l.hashedAt = l.keys[:0], l.Worker.Space().OverrideEpoch()
	for i := range l.batch {
		p := &l.batch[i]
		if p.row == nil {
			continue
		}
		if at := l.Engine.oneKey[p.row.ID]; at > 0 && at < p.to-p.from {
			l.keys = append(l.keys, l.Worker.Space().Key(l.Argv[p.from+at]))
			p.key = len(l.keys)
			p.fast = p.Size < largeRequestBytes && l.Engine.fastPath[p.row.ID] && p.row.ArityOK(p.to-p.from)
		}
	}
	if !keyspace.CanPrefetch || len(l.batch) < 2 {
		return
	}
	l.Ctx.DB.Prefetch(l.keys)
	l.Count.Prefetches++
	l.Count.Prefetched += int64(len(l.keys))
}

// keyOf is the only key of a command of the batch.
func (l *Loop) keyOf(p *ParsedCommand) keyspace.Key {
	l.rehash(nil)
	return l.keys[p.key-1]
}

// rehash hashes the keys of the batch and some others anew if names have moved since they were hashed: see
// keyspace.Space.Settlements.
func (l *Loop) rehash(others []keyspace.Key) {
	s := l.Worker.Space()
	if l.hashedAt == s.OverrideEpoch() {
		return
	}
	l.hashedAt = s.OverrideEpoch()
	for _, keys := range [...][]keyspace.Key{l.keys, others} {
		for i := range keys {
			keys[i] = s.Key(keys[i].Name)
		}
	}
}

// masterLimits do not protect this server: the master has accepted what it sends.
var masterLimits = resp.Limits{MaxBulkLen: entry.MaxLen, MaxInline: resp.DefaultLimits().MaxInline, MaxMultibulk: math.MaxInt32}

// errMasterInline is what a line of words means that comes from a master.
var errMasterInline = &resp.ProtocolError{Text: "Master using the inline protocol. Desync?"}
