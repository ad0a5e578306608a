package topology

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/replication"
	"vermilion/internal/tools/remote"
)

// ErrNoPSYNC means that a server does not allow replication.
var ErrNoPSYNC = errors.New("the source does not allow replication")

// PSYNC performs a replica's handshake. The caller sets the fields of h that say where to resume. Unless the outcome is
// partial, the caller must call Snapshot next. The replication stream is then read from c.In.
func PSYNC(c *remote.Conn, h replication.Handshake) (o replication.Outcome, err error) {
	var logged string
	h.RDBVersion = rdb.Version
	h.Logf = func(_ logfile.Level, format string, args ...any) { logged = fmt.Sprintf(format, args...) }
	for send := h.Begin(); !o.Done; {
		for _, words := range send {
			c.Send(words...)
		}
		if err := c.Flush(); err != nil {
			return o, err
		}
		line, err := readLine(c)
		if err != nil {
			return o, err
		}
		reply, failed := strings.CutPrefix(line, "-")
		if failed && h.SentPSYNC() && !remote.ReplyError(reply).HasCode("NOMASTERLINK", "LOADING") {
			return o, fmt.Errorf("%w (%w)", ErrNoPSYNC, remote.ReplyError(reply))
		}
		if failed && remote.ReplyError(reply).HasCode(cannotSave) {
			line = "+PONG" // a real replica would give up here
		}
		if send, o, err = h.Reply(line); err != nil {
			return o, fmt.Errorf("%s: %s", c.RemoteAddr(), logged)
		}
	}
	if o.Offset < 0 {
		return o, fmt.Errorf("%w (%s)", ErrNoPSYNC, logged)
	}
	return o, nil
}

// Snapshot waits for the snapshot of a full resynchronization and returns a reader for it. size is in bytes, or 0 if
// the master does not announce it.
func Snapshot(c *remote.Conn) (r io.Reader, size int64, err error) {
	line := ""
	for line == "" { // skip keep-alive newlines
		if line, err = readLine(c); err != nil {
			return nil, 0, err
		}
	}
	payload, ok := replication.ParsePayload(line)
	if !ok {
		return nil, 0, fmt.Errorf("the master sent %q", line)
	}
	return payload.Reader(c.In), payload.Size, nil
}

// readLine returns the next line, without its terminator.
func readLine(c *remote.Conn) (string, error) {
	line, err := c.In.ReadSlice('\n')
	return strings.TrimRight(string(line), "\r\n"), err
}
