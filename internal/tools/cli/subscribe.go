package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/shell"
)

// The server replies to these commands with one confirmation per channel. Other messages can arrive before and between
// the confirmations.
var (
	subscribes   = []string{"subscribe", "psubscribe", "ssubscribe"}
	unsubscribes = []string{"unsubscribe", "punsubscribe", "sunsubscribe"}
)

// exchange sends a command and prints its reply, along with any pub/sub messages that arrive first.
func (c *CLI) exchange(name string, args []string, verbatim bool) error {
	confirmations := 0
	if slices.Contains(subscribes, name) || slices.Contains(unsubscribes, name) {
		confirmations = max(1, len(args)-1)
		c.conn.push = nil // in RESP3 the confirmations are push messages, so have them returned as ordinary replies
	}
	c.conn.Send(args...)
	for {
		if err := c.readReply(verbatim); err != nil || c.conn == nil {
			return err
		}
		switch {
		case !c.pubsub && confirmations == 0:
			return nil
		case confirmations > 0 && shell.IsMessage(c.lastReply) && strings.EqualFold(c.lastReply.Elems[0].Str, name):
			if !c.pubsub && slices.Contains(subscribes, name) {
				c.pubsub = true
				c.refreshPrompt()
			}
			confirmations--
			if confirmations > 0 {
				continue
			}
		case shell.IsMessage(c.lastReply) || c.lastReply.Type == resp.TypePush:
			continue
		}
		if !c.pubsub {
			c.installPushHandler()
		}
		return nil
	}
}

// readMessages prints pub/sub messages until editor has input or the user interrupts. If editor is nil, it runs until
// the connection closes.
func (c *CLI) readMessages(editor Editor) error {
	return c.interruptible(func() error {
		for c.pubsub {
			if editor != nil && c.conn.In.Buffered() == 0 && !c.awaitMessage(editor) {
				return nil
			}
			if err := c.readReply(false); err != nil {
				c.printConnError()
				return asExit(err)
			}
		}
		return nil
	})
}

// awaitMessage waits for data from the server or input from editor, and reports whether the server has data.
func (c *CLI) awaitMessage(editor Editor) bool {
	if c.humanReadable && c.output != Raw {
		fmt.Fprint(c.out, "Reading messages... (press Ctrl-C to quit or any key to type command)\r")
		defer fmt.Fprint(c.out, "\x1b[K")
	}
	c.out.Flush()
	typed, restore := editor.watchInput()
	defer restore()
	arrived := make(chan error, 1)
	go func() {
		_, err := c.conn.In.Peek(1)
		arrived <- err
	}()
	select {
	case <-arrived: //nolint:errcheck // after a read error, the caller's next read fails too and reports it
		return true
	case <-typed:
	}
	c.conn.SetReadDeadline(time.Unix(1, 0))
	err := <-arrived
	c.conn.SetReadDeadline(time.Time{})
	return err == nil
}
