package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"vermilion/internal/base/textfile"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/shell"
)

// execute runs a command, connecting first if necessary. repeat is the number of times to run it; a negative value
// means forever. If the command could not be delivered, execute prints the cause and returns errConnLost.
func (c *CLI) execute(args []string, repeat int64) error {
	if !c.ldb.active && (strings.EqualFold(args[0], "help") || args[0] == "?") {
		c.printHelp(args[1:])
		return nil
	}
	for {
		if c.reissue || c.conn == nil || c.conn.err != nil {
			err := c.connect(forceReconnect)
			c.reissue = false
			if err != nil && !c.isRefused() {
				return err
			}
		}
		if c.isRefused() && !c.mayPrecedeSetup(args) {
			if mayBeOver := c.conn.isBusy && c.interactive; !mayBeOver || c.finishSetup() != nil {
				return c.refuse()
			}
		}
		if c.asking {
			c.asking = false
			if err := c.sendSetup("ASKING", "ASKING"); err != nil {
				return err
			}
		}
		if err := c.send(args, repeat); err != nil {
			if errors.Is(err, errConnLost) {
				c.printConnError()
				c.disconnect()
			}
			return err
		}
		if !c.opt.FollowRedirect || !c.reissue {
			return nil
		}
	}
}

// mayPrecedeSetup reports whether a command may be sent although the setup has failed: a login, or one that stops a
// busy script. They use no database.
func (c *CLI) mayPrecedeSetup(args []string) bool {
	name := strings.ToLower(args[0])
	kills := (name == "script" || name == "function") && len(args) == 2 && strings.EqualFold(args[1], "kill")
	return (c.conn.isBusy && (kills || name == "shutdown")) || (c.interactive && loginOf(args) != nil)
}

// loginOf returns the AUTH command that logs in as args does, or nil if args is no login.
func loginOf(args []string) []string {
	switch strings.ToLower(args[0]) {
	case "auth":
		return args
	case "hello":
		for i := 2; i+2 < len(args); i += 2 { // the only other option is SETNAME name
			if strings.EqualFold(args[i], "auth") {
				return remote.AuthCommand(true, args[i+1], args[i+2])
			}
		}
	}
	return nil
}

// trackLogin remembers the login of a command that has succeeded. Without it, the commands after a redirection or a
// reconnection would run as another user.
func (c *CLI) trackLogin(name string, args []string) {
	switch login := loginOf(args); {
	case login != nil && c.inMulti:
		c.queuedLogin = login
	case login != nil:
		c.login = login
	case name == "multi":
		c.queuedLogin = nil
	case name == "exec" && c.queuedLogin != nil && !c.lastReply.Null:
		c.login = c.queuedLogin
	case name == "reset":
		c.login = nil
	}
}

// refuse returns the error for a command on a connection whose setup has failed. The command would run as another user,
// or in another database.
func (c *CLI) refuse() error {
	if !c.isTyped() {
		return &exitError{status: 1}
	}
	fmt.Fprint(c.stderr, "The command was not sent, because the connection is not set up. Log in with AUTH, or quit.\n")
	return errConnLost
}

// isTyped reports whether a person types the commands, and so sees each error before the next command.
func (c *CLI) isTyped() bool { return c.interactive && c.inIsTerminal }

func (c *CLI) printConnError() {
	if c.conn != nil && c.conn.err != nil {
		fmt.Fprintf(c.stderr, "Error: %s\n", c.conn.err)
	}
}

// send sends a command and prints its reply. It does so repeat times, or forever if repeat is negative.
func (c *CLI) send(args []string, repeat int64) error {
	verbatim := shell.IsVerbatim(args)
	c.document = c.atTerminal && shell.IsDocument(args)
	c.raftStatus = shell.IsRaftStatus(args)
	c.search = nil
	if c.atTerminal && !c.piping && shell.IsSearch(args) {
		c.search = args
	}
	name := strings.ToLower(args[0])
	c.detectDebugSession(name, args)
	for repeat < 0 || repeat > 0 {
		repeat--
		switch name {
		case "monitor":
			c.conn.Send(args...)
			return c.monitorLoop(verbatim)
		case "sync", "psync":
			return c.becomeReplica(args)
		case "shutdown":
			c.shutdown = true
		}
		if err := c.exchange(name, args, verbatim); err != nil {
			return err
		}
		c.trackState(name, args)
		c.explainError(args)
		if c.conn == nil || c.reissue {
			return nil
		}
		if c.opt.IntervalUs > 0 {
			time.Sleep(time.Duration(c.opt.IntervalUs) * time.Microsecond)
		}
	}
	return nil
}

// explainError names a pasted character in a command that has failed, unless the server has.
func (c *CLI) explainError(args []string) {
	if !c.lastReply.IsError() || c.reissue {
		return
	}
	if hint := textfile.Hint(strings.Join(args, " ")); hint != "" && !strings.Contains(c.lastReply.Str, hint) {
		fmt.Fprintln(c.stderr, hint[1:])
	}
}

// trackState updates the client's view of the connection state (database, transaction, subscription) after a reply.
func (c *CLI) trackState(name string, args []string) {
	failed := c.lastReply.IsError()
	if !failed {
		c.trackLogin(name, args)
	}
	switch {
	case c.conn == nil:
		return
	case name == "select" && len(args) == 2 && !failed:
		c.db = atoi(args[1])
		c.requestedDB = c.db
	case !c.conn.isSetUp && !failed && loginOf(args) != nil: // the setup may have failed for lack of the login
		if c.finishSetup() != nil {
			return // the error has been printed
		}
	case name == "multi" && len(args) == 1 && !failed:
		c.inMulti, c.multiDB = true, c.db
	case name == "exec" && len(args) == 1 && c.inMulti:
		c.inMulti = false
		if failed || c.lastReply.Null {
			c.db, c.requestedDB = c.multiDB, c.multiDB
		}
	case name == "discard" && len(args) == 1 && !failed:
		c.inMulti = false
		c.db, c.requestedDB = c.multiDB, c.multiDB
	case name == "ft.watch" && !failed:
		c.pubsub, c.conn.push = true, nil
	case name == "reset" && len(args) == 1 && !failed:
		c.inMulti = false
		c.db = 0
		c.requestedDB = 0
		c.opt.RESP3 = 0
		c.pubsub = false
		c.installPushHandler()
	default:
		return
	}
	c.refreshPrompt()
}

// readReply reads and prints the next reply. With -c, a MOVED or ASK reply is not printed; it is passed to
// handleRedirect instead.
func (c *CLI) readReply(verbatim bool) error {
	long := rawText{format: rawFormat{delimiter: c.opt.ElementDelimiter}}
	exitsOnError := c.opt.ExitOnError && !c.isTyped()
	checksElements := exitsOnError && c.inMulti // the reply of EXEC holds those of the commands
	// Other formats and modes need all elements at once.
	if c.output == Raw && !c.ldb.active && !c.pubsub && !checksElements {
		c.conn.StreamLongReplies(long.add)
	}
	v, err := c.conn.reply()
	c.conn.StreamLongReplies(nil)
	if err != nil {
		return c.handleReadError(err)
	}
	c.lastReply = v
	switch {
	case c.opt.FollowRedirect && v.IsError() && c.handleRedirect(v.Str):
		return nil
	case exitsOnError && v.IsError():
		return fail("%s\n", v.Str)
	}
	for _, block := range long.full {
		c.out.Write(block)
	}
	c.out.Write(long.last)
	c.out.Write(c.format(v, verbatim))
	if checksElements {
		if i := slices.IndexFunc(v.Elems, func(e resp.Value) bool { return e.IsError() }); i >= 0 {
			return fail("%s\n", v.Elems[i].Str)
		}
	}
	return c.flush()
}

// flush flushes standard output.
func (c *CLI) flush() error {
	if err := c.out.Flush(); err != nil {
		return fail("Error writing to standard output: %s\n", errText(err))
	}
	return nil
}

// handleReadError handles a connection that failed while waiting for a reply.
func (c *CLI) handleReadError(err error) error {
	if c.aborted.CompareAndSwap(true, false) {
		c.monitor, c.pubsub = false, false
		return c.connect(forceReconnect)
	}
	if c.shutdown {
		c.disconnect()
		return nil
	}
	var connErr *connError
	if c.interactive && errors.As(err, &connErr) && !connErr.protocol {
		return errConnLost
	}
	return fail("Error: %s\n", err)
}

// handleRedirect reports whether text is a "MOVED slot host:port" or "ASK slot host:port" error. If so, it makes that
// address the target of the next attempt.
func (c *CLI) handleRedirect(text string) bool {
	kind, where, _ := strings.Cut(text, " ")
	if kind != "MOVED" && kind != "ASK" {
		return false
	}
	slot, address, ok := strings.Cut(where, " ")
	colon := strings.LastIndexByte(address, ':')
	if !ok || colon < 0 {
		return false
	}
	if host := address[:colon]; host != "" { // an empty host means the current host
		c.host = remote.Unbracket(host)
	}
	c.port = atoi(address[colon+1:])
	if c.interactive && !c.output.isJSON() {
		fmt.Fprintf(c.out, "-> Redirected to slot [%d] located at %s:%d\n", atoi(slot), c.host, c.port)
	}
	c.reissue, c.asking = true, kind == "ASK"
	c.refreshPrompt()
	return true
}

// interruptible calls fn. While fn runs, Ctrl-C closes the connection instead of exiting the program.
func (c *CLI) interruptible(fn func() error) error {
	c.streaming.Store(c.conn)
	defer c.streaming.Store(nil)
	return fn()
}

// monitorLoop prints MONITOR output until an interrupt or an error.
func (c *CLI) monitorLoop(verbatim bool) error {
	c.monitor = true
	return c.interruptible(func() error {
		for c.monitor {
			if err := c.readReply(verbatim); err != nil {
				c.printConnError()
				return asExit(err)
			}
			if c.lastReply.IsError() {
				c.monitor = false
			}
		}
		return nil
	})
}
