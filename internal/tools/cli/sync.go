package cli

import (
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// eofMarkLen is the length of the delimiter that ends a snapshot in diskless replication, where the size is not known
// in advance.
const eofMarkLen = 40

// snapshot describes the framing of an RDB payload that a master is sending.
type snapshot struct {
	size int64  // in bytes; -1 if the payload ends with an EOF mark
	mark []byte // the EOF delimiter; nil if the size is known
}

// replconf sends a REPLCONF option to the master and reports whether the master accepted it.
func (c *CLI) replconf(name, value string) (bool, error) {
	fmt.Fprintf(c.stderr, "sending REPLCONF %s %s\n", name, value)
	v, err := c.conn.do("REPLCONF", name, value)
	switch {
	case err != nil:
		return false, fail("\nI/O error\n")
	case v.IsError(): // older masters reject the option, but SYNC still works
		fmt.Fprintf(c.stderr, "REPLCONF %s error: %s\n", name, v.Str)
		return false, nil
	}
	return true, nil
}

// startSync sends SYNC or PSYNC and reads the header of the snapshot.
func (c *CLI) startSync(request ...string) (snapshot, error) {
	c.conn.Send(request...)
	if c.conn.flush() != nil {
		return snapshot{}, fail("Error writing to master\n")
	}
	for {
		line, err := c.conn.In.ReadString('\n')
		if err != nil {
			if c.aborted.CompareAndSwap(true, false) {
				return snapshot{}, errConnLost
			}
			return snapshot{}, fail("Error reading bulk length while SYNCing\n")
		}
		line = strings.TrimRight(line, "\r\n")
		switch {
		case line == "" || line[0] == '+': // a keep-alive newline, or the reply to PSYNC
			if strings.HasPrefix(line, "+CONTINUE") {
				return snapshot{}, nil
			}
		case line[0] == '-':
			return snapshot{}, fail("SYNC with master failed: %s\n", line)
		case strings.HasPrefix(line, "$EOF:") && len(line) >= 5+eofMarkLen:
			return snapshot{size: -1, mark: []byte(line[5 : 5+eofMarkLen])}, nil
		case line[0] == '$':
			size, err := strconv.ParseInt(line[1:], 10, 64)
			if err == nil && size >= 0 {
				return snapshot{size: size}, nil
			}
			fallthrough
		default:
			return snapshot{}, fail("Error: the master sent %q where the size of the snapshot should be\n", line)
		}
	}
}

// snapshotError is an error from snapshot.receive. Its isRead field is true for a read error and false for a write
// error.
type snapshotError struct {
	isRead bool
	err    error
}

func (e *snapshotError) Error() string { return e.err.Error() }

// receive copies the snapshot from r to w and returns its length without the EOF mark. It calls onProgress with the
// number of bytes copied so far.
func (s snapshot) receive(r io.Reader, w io.Writer, onProgress func(bytes int64)) (length int64, err error) {
	buf := make([]byte, 64<<10)
	kept := 0 // bytes at the start of buf that are not yet written to w, because they may be the start of the EOF mark
	for s.mark != nil || length < s.size {
		// With an EOF mark the size is unknown, so the read cannot be limited to the snapshot. It still cannot consume
		// later data, because the master sends nothing more until the snapshot is acknowledged.
		space := buf[kept:]
		if s.mark == nil {
			space = space[:min(int64(len(space)), s.size-length)]
		}
		n, err := r.Read(space)
		if n == 0 && err != nil {
			return length, &snapshotError{true, err}
		}
		data := buf[:kept+n]
		done := bytes.HasSuffix(data, s.mark) && s.mark != nil
		out := len(data)
		if s.mark != nil {
			out = max(0, len(data)-eofMarkLen)
		}
		if _, err := w.Write(data[:out]); err != nil {
			return length, &snapshotError{false, err}
		}
		length += int64(out)
		onProgress(length)
		if done {
			return length, nil
		}
		kept = copy(buf, data[out:])
	}
	return length, nil
}

// replicaMode implements --replica, which prints the master's replication stream as CSV.
func (c *CLI) replicaMode() error {
	if _, err := c.replconf("capa", "eof"); err != nil {
		return err
	}
	if _, err := c.replconf("rdb-filter-only", ""); err != nil {
		return err
	}
	return asExit(c.interruptible(func() error { return c.printStream("SYNC") }))
}

// becomeReplica handles SYNC and PSYNC when they are entered as commands.
func (c *CLI) becomeReplica(request []string) error {
	fmt.Fprint(c.out, "Entering replica output mode...  (press Ctrl-C to quit)\n")
	c.out.Flush()
	err := c.interruptible(func() error { return c.printStream(request...) })
	if c.conn != nil && c.conn.err == nil {
		c.conn.err = &connError{text: "Server closed the connection"}
	}
	if err == nil {
		err = errConnLost
	}
	return err
}

// printStream starts replication, discards the snapshot and prints the commands that follow.
func (c *CLI) printStream(request ...string) error {
	s, err := c.startSync(request...)
	if err != nil {
		return err
	}
	description := "bytes of bulk transfer until EOF marker..."
	if s.mark == nil {
		description = fmt.Sprintf("%d bytes of bulk transfer...", s.size)
	}
	fmt.Fprintf(c.stderr, "SYNC with master, discarding %s\n", description)
	length, err := s.receive(c.conn.In, io.Discard, func(int64) {})
	if err != nil {
		if c.aborted.CompareAndSwap(true, false) {
			return errConnLost
		}
		return fail("Error reading RDB payload while SYNCing\n")
	}
	if s.mark == nil {
		fmt.Fprint(c.stderr, "SYNC done. Logging commands from master.\n")
	} else {
		fmt.Fprintf(c.stderr, "SYNC done after %d bytes. Logging commands from master.\n", length+eofMarkLen)
		// The master starts the command stream only after the replica sends REPLCONF ACK. Wait before sending it,
		// because the master is not ready for the ACK immediately after the transfer.
		time.Sleep(time.Second)
		fmt.Fprint(c.stderr, "sending REPLCONF ACK 0\n")
		c.conn.Send("REPLCONF", "ACK", "0")
	}
	output := c.output
	defer func() { c.output = output }()
	c.output = CSV
	for {
		connected := c.conn
		if err := c.readReply(false); err != nil {
			return err
		}
		if c.conn != connected { // an interrupt caused a reconnect
			return nil
		}
	}
}
