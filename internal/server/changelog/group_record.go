package changelog

import (
	"bytes"

	"vermilion/internal/base/num"
	"vermilion/internal/keyspace"
)

// A group record is a message from the leader of a Raft group to the other nodes, at a certain place in the log. It
// carries what ordinary replicas must not see or would not understand, such as users.
//
// A record is logged as a PING with an argument, which a master never sends otherwise. In the replication stream, that
// argument is blanked out. The stream is therefore valid for any replica, and has the same offsets as the Raft log.

var pingName = []byte("PING")

// LogGroupRecord adds a group record to the worker's current unit, or logs it as a unit of its own. kind is a word that
// selects the handler on the followers. db is the database that is selected for the record. It has no effect except on
// the leader of a Raft group. The worker must be inside the gate.
func (c *Log) LogGroupRecord(w *keyspace.Worker, db int, kind string, data []byte) {
	if c.Committer == nil || !c.Replicating {
		return
	}
	target := w.LogTo
	w.LogTo = keyspace.ToGroup
	w.Log(db, pingName, append([]byte(kind+" "), data...))
	w.LogTo = target
}

func isGroupRecord(command keyspace.RecordEntry) bool { return command.To == keyspace.ToGroup }

// ParseGroupRecord splits the argument of a logged PING into the arguments of LogGroupRecord.
func ParseGroupRecord(argument []byte) (kind string, data []byte) {
	name, data, _ := bytes.Cut(argument, []byte(" "))
	return string(name), data
}

// BlankGroupRecords returns a copy of whole RESP-encoded commands, in which all group records consist of spaces.
func BlankGroupRecords(commands []byte) []byte {
	public := bytes.Clone(commands)
	for rest := public; len(rest) != 0; {
		var args int
		args, rest = cutLength(rest)
		isRecord := false
		for i := 0; i < args && len(rest) != 0; i++ {
			var size int
			size, rest = cutLength(rest)
			if isRecord {
				copy(rest, bytes.Repeat([]byte(" "), size))
			}
			isRecord = i == 0 && args == 2 && bytes.EqualFold(rest[:size], pingName)
			_, rest, _ = bytes.Cut(rest[size:], []byte("\n"))
		}
	}
	return public
}

// cutLength parses the header of a RESP array or bulk string. The length is 0 if the header is malformed, and never
// exceeds that of the rest.
func cutLength(b []byte) (length int, rest []byte) {
	line, rest, _ := bytes.Cut(b, []byte("\n"))
	n, ok := num.ParseInt(bytes.Trim(line, "*$\r"))
	if !ok || n < 0 || n > int64(len(rest)) {
		return 0, rest
	}
	return int(n), rest
}

// toCommitter is the destination of a Raft leader's writes.
type toCommitter struct{ log *Log }

// Append passes units to the replication stream and to the Committer. The caller holds Log.mu.
func (t toCommitter) Append(units []byte) (end int64) {
	public := units
	if t.log.hasGroupRecords {
		public = BlankGroupRecords(units)
	}
	end = t.log.Stream.Append(public)
	t.log.Committer.Append(units, end)
	return end
}
