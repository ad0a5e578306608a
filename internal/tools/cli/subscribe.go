package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/shell"
)

// A server confirms each channel of these commands with a message, and may send others before and between.
var (
	subscribes   = []string{"subscribe", "psubscribe", "ssubscribe"}
	unsubscribes = []string{"unsubscribe", "punsubscribe", "sunsubscribe"}
)

// exchange sends a command and prints its reply, and what a subscriber is told meanwhile.
func (c *CLI) exchange(name string, args []string, verbatim bool) error {
	confirmations := 0
	if slices.Contains(subscribes, name) || slices.Contains(unsubscribes, name) {
		confirmations = max(1, len(args)-1)
		c.conn.push = nil // messages are what is wanted here
	}
	c.conn.send(args...)
	for {
		if err := c.readReply(verbatim); err != nil || c.conn == nil {
			return err
		}
		switch {
		case !c.pubsub && confirmations == 0:
			return nil
		case confirmations > 0 && shell.IsMessage(c.last) && strings.EqualFold(c.last.Elems[0].Str, name):
			if !c.pubsub && slices.Contains(subscribes, name) {
				c.pubsub = true
				c.refreshPrompt()
			}
			confirmations--
			if confirmations > 0 {
				continue
			}
		case shell.IsMessage(c.last) || c.last.Type == resp.TypePush:
			continue
		}
		if !c.pubsub {
			c.showPushes()
		}
		return nil
	}
}

// readMessages prints what a subscriber is told until editor has something to read, or an interrupt. With no editor it
// goes on until the connection ends.
func (c *CLI) readMessages(editor Editor) error {
	return c.stream(func() error {
		for c.pubsub {
			if editor != nil && c.conn.br.Buffered() == 0 && !c.awaitMessage(editor) {
				return nil
			}
			if err := c.readReply(false); err != nil {
				c.tellWhyLost()
				return asExit(err)
			}
		}
		return nil
	})
}

// awaitMessage waits for the server and editor, and says whether the server was first.
func (c *CLI) awaitMessage(editor Editor) bool {
	if c.formatted && c.output != Raw {
		fmt.Fprint(c.out, "Reading messages... (press Ctrl-C to quit or any key to type command)\r")
		defer fmt.Fprint(c.out, "\x1b[K")
	}
	c.out.Flush()
	typed, leave := editor.watch()
	defer leave()
	arrived := make(chan error, 1)
	go func() {
		_, err := c.conn.br.Peek(1)
		arrived <- err
	}()
	select {
	case <-arrived:
		return true // also an error, which reading meets again
	case <-typed:
	}
	c.conn.SetReadDeadline(time.Unix(1, 0))
	err := <-arrived
	c.conn.SetReadDeadline(time.Time{})
	return err == nil
}
