package engine

import "vermilion/internal/cmdtable"

// The value of a large SET is read from the socket into the block in which it will stay: see arena.Receive. The
// connection's input lies there for this one command, and counts as the client's memory until the command has run.

const (
	optionsReserve    = 128      // bytes behind the value: the end of its line, and options such as EX 10
	receiveTimeoutMs  = 1000     // ms, after which a client that is still sending gets a buffer that is no shard's
	maxReceiveInPlace = 16 << 20 // bytes of a value; to move more into such a buffer would hold up the loop
)

// valueArgIndex is which argument of a command becomes the string of the key that is its first one, or 0.
func valueArgIndex(row *cmdtable.Row) int {
	switch row.FullName() {
	case "set", "setnx", "getset":
		return 2
	case "setex", "psetex":
		return 3
	}
	return 0
}

// receiveInPlace has the connection read into a shard, if the incomplete command in rest waits for such a value.
func (s *Session) receiveInPlace(rest []byte) {
	l := s.Loop
	if !s.zeroCopy || s.Conn.HasReceiveBuffer() || s.halted() || s.replicates() || s.multi != nil ||
		l.Engine.Conditions.Any(ScriptBusy|IsLoading) || len(rest) >= s.Parser.Want() {
		return
	}
	first, argument, length := s.Parser.PendingBulk(rest)
	if argument < len(first) || length > maxReceiveInPlace {
		return
	}
	if row := l.Engine.Commands.Lookup(first[0]); row == nil || valueArgIndex(row) != argument {
		return
	}
	pin, ok := l.Worker.PinForReceive(l.Worker.Space().Key(first[1]), s.Parser.Parsed(), length+optionsReserve)
	if !ok {
		return
	}
	s.receivesSince = l.Worker.Now
	s.Conn.UseReceiveBuffer(append(pin.Bytes[:0], rest...), func() { l.unpin(pin) })
}
