package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/shell"
)

const (
	// terminals per session; at this limit, the least recently used terminal is closed
	maxCommandLines   = 8
	maxShownBytes     = 1 << 20                // longer replies are truncated
	maxRedirects      = 5                      // cluster redirections followed per command
	smallDatabaseKeys = 10_000                 // KEYS needs no confirmation in a database with fewer keys
	slowCommand       = 500 * time.Millisecond // for commands slower than this, the duration is printed
)

// commandLines holds the redis-cli-style terminals of a session, and the command help that they share.
type commandLines struct {
	helpOnce sync.Once
	help     shell.Help

	mu  sync.Mutex
	all []*commandLine // most recently used last
}

// commandLine is the state of one redis-cli-style terminal in the page. It has a dedicated connection, so the effects
// of MULTI, WATCH, SELECT and HELLO persist between lines.
type commandLine struct {
	id      string // chosen by the page
	session *session
	ctx     context.Context // canceled when the session ends or the command line is evicted
	end     context.CancelFunc

	busy sync.Mutex   // held while a line runs; protects the fields below
	conn *remote.Conn // nil if not connected
	stop func() bool  // unregisters the callback that closes conn when ctx is canceled
	host string       // host of conn; empty for the configured server
	db   int
	// inMulti is set while a transaction is open. multiDB is the database that was selected when it began.
	inMulti bool
	multiDB int
}

// commandLine returns the command line with the given ID. If there is none, it creates one that starts in database db.
func (v *session) commandLine(id string, db int) *commandLine {
	all := &v.lines
	all.mu.Lock()
	defer all.mu.Unlock()
	at := slices.IndexFunc(all.all, func(l *commandLine) bool { return l.id == id })
	if at < 0 {
		l := &commandLine{id: id, session: v, db: db}
		l.ctx, l.end = context.WithCancel(v.ctx)
		if len(all.all) == maxCommandLines {
			all.all[0].end()
			all.all = all.all[1:]
		}
		all.all = append(all.all, l)
		return l
	}
	l := all.all[at]
	all.all = append(slices.Delete(all.all, at, at+1), l)
	return l
}

// commandHelp returns the help built from the server's COMMAND DOCS, or the built-in help if that command fails.
func (v *session) commandHelp() shell.Help {
	v.lines.helpOnce.Do(func() {
		ctx, cancel := context.WithTimeout(v.ctx, commandTimeout)
		defer cancel()
		docs, err := v.run(ctx, "", v.server.DB, []command{{"COMMAND", "DOCS"}})
		if err != nil || docs[0].IsError() {
			v.lines.help = shell.BuiltinHelp()
			return
		}
		v.lines.help = shell.NewHelp(docs[0])
	})
	return v.lines.help
}

// complete returns the argument hint for a partial line and, if Tab is set, the completions.
func (a *api) complete(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		DB   int
		Line string
		Tab  bool
	}
	if !readJSON(w, r, &q) {
		return
	}
	help := v.commandHelp()
	args, _ := words.Strings(q.Line)
	response := struct {
		Hint    string   `json:"hint"`
		Summary string   `json:"summary"`
		Lines   []string `json:"lines"`
	}{Hint: help.Hint(q.Line, args)}
	if e := help.Command(args); e != nil {
		response.Summary = e.Summary
	}
	if q.Tab {
		response.Lines = help.Completions(q.Line, args, func(args ...string) (resp.Value, error) {
			replies, err := v.run(r.Context(), "", q.DB, []command{args})
			if err != nil {
				return resp.Value{}, err
			}
			return replies[0], nil
		})
	}
	writeJSON(w, http.StatusOK, response)
}

// output is one message in the response to /api/line. The last message carries the prompt.
type output struct {
	Text string `json:"text,omitempty"` // text to display
	// a warning to confirm; the command runs only if the page repeats the request with "sure" set
	Ask    string `json:"ask,omitempty"`
	Prompt string `json:"prompt,omitempty"` // prompt for the next line
	DB     int    `json:"db"`               // currently selected database
	// the line has failed, or the state of the connection is lost, so the lines that were pasted after it must not run
	Failed bool `json:"failed,omitempty"`
}

// line handles /api/line. It runs one line typed in a terminal and streams the replies as newline-delimited JSON, with
// one output struct per reply. Canceling the request aborts the command.
func (a *api) line(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		ID   string
		DB   int
		Line string
		Sure bool
	}
	if !readJSON(w, r, &q) {
		return
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	box := newOutbox()
	overflow := "" // error text, set if the page read the replies too slowly and the buffer filled up
	emit := func(o output) {
		text, _ := json.Marshal(o) // cannot fail for this type
		if !box.put(text) {
			overflow = overflowText + "\n"
			cancel()
		}
	}
	go func() {
		l := v.commandLine(q.ID, q.DB)
		l.busy.Lock()
		defer l.busy.Unlock()
		hasMoved := l.followLeader(ctx)
		if hasMoved {
			emit(output{Text: "-> The leader is now " + l.host + "\n"})
		}
		args, ok := words.Strings(q.Line)
		ok = ok && !strings.ContainsAny(q.Line, "\x00\n") // they would cut the command short, or join two
		warning := v.warningFor(ctx, args, l.db)
		var err error
		if ok && len(args) > 0 {
			var question string
			question, err = v.checkWrite([]command{args}, q.Sure)
			warning = strings.TrimSpace(question + "\n" + warning)
		}
		failed := hasMoved || !ok || err != nil
		switch {
		case ctx.Err() != nil: // canceled while waiting for the previous line
		case !ok:
			emit(output{Text: "Invalid argument(s)" + textfile.Hint(q.Line) + "\n"})
		case len(args) == 0:
		case err != nil:
			emit(output{Text: "(error) " + err.Error() + "\n"})
		case hasMoved && command(args).isWrite(): // the user may have meant the node in the prompt, as with SHUTDOWN
			emit(output{Text: "The command was not run. Repeat it to run it on the new leader.\n"})
		case warning != "" && !q.Sure:
			emit(output{Ask: warning})
		case strings.EqualFold(args[0], "help"):
			emit(output{Text: helpText(v.commandHelp(), args[1:])})
		default:
			failed = !l.run(ctx, args, func(text string) { emit(output{Text: text}) }) || failed
		}
		if l.host == "" {
			l.followLeader(ctx) // the node is gone, and the prompt must name the one that runs the next command
		}
		last, _ := json.Marshal(output{Text: overflow, Prompt: l.prompt(), DB: l.db, Failed: failed})
		box.end(last)
	}()
	relay(w, box, v)
}

// helpText returns the reply to HELP.
func helpText(help shell.Help, topic []string) string {
	if len(topic) == 0 {
		return "Type HELP <command> for help on a command. Tab completes commands, options and keys.\n"
	}
	var text strings.Builder
	for _, e := range help.Topic(topic) {
		fmt.Fprintf(&text, "%s %s\n  %s\n", e.Name, e.Params, e.Summary)
	}
	return text.String()
}

// prompt returns the same prompt as redis-cli.
func (l *commandLine) prompt() string {
	text := l.host
	if text == "" {
		text = l.session.server.String()
	}
	if l.db != 0 {
		text += fmt.Sprintf("[%d]", l.db)
	}
	if l.inMulti {
		text += "(TX)"
	}
	return text + "> "
}

// run runs a command and calls display with each formatted reply. Canceling ctx closes the connection, which is the
// only way to stop MONITOR or a blocking command. It reports whether the command has succeeded.
func (l *commandLine) run(ctx context.Context, args command, display func(string)) (ok bool) {
	if args.isOneOf(unsupportedCommands) && !strings.HasSuffix(strings.ToUpper(args[0]), "UNSUBSCRIBE") {
		display(fmt.Sprintf("(error) %s is not supported in the console\n", strings.ToUpper(args[0])))
		return false
	}
	start := time.Now()
	var to redirection
	for range maxRedirects {
		if err := l.connect(); err != nil {
			display(fmt.Sprintf("Could not connect: %v\n", err))
			l.host = "" // the cluster node may be gone; fall back to the configured server
			return false
		}
		c := l.conn
		stop := context.AfterFunc(ctx, func() { c.Close() })
		var last resp.Value
		var err error
		if to.asking {
			_, err = c.Do("ASKING")
		}
		if err == nil {
			last, err = l.exchange(args, display)
		}
		if !stop() || err != nil {
			l.disconnect()
			if ctx.Err() == nil {
				display(fmt.Sprintf("Error: connection lost: %v\n", err))
			}
			return false
		}
		l.trackState(args, last)
		ok = !last.IsError()
		to = parseRedirection(last, l.address())
		if to.host == "" || l.inMulti {
			break
		}
		if err := l.session.checkHost(ctx, to.host); err != nil {
			display(err.Error() + "\n")
			return false
		}
		l.disconnect()
		l.host = to.host
		display("-> Redirected to " + to.host + "\n")
	}
	if took := time.Since(start); took >= slowCommand {
		display(fmt.Sprintf("(%.2fs)\n", took.Seconds()))
	}
	return ok
}

func (l *commandLine) address() string {
	if l.host != "" {
		return l.host
	}
	return l.session.server.Hosts[0]
}

// connect opens the connection if necessary. As in redis-cli, the connection uses RESP2 until the user sends HELLO.
func (l *commandLine) connect() error {
	if l.conn != nil {
		return nil
	}
	c, err := l.session.dial(l.host)
	if err != nil {
		return err
	}
	var replyErr remote.ReplyError
	if _, err := c.Do("HELLO", "2"); err != nil && !errors.As(err, &replyErr) {
		c.Close()
		return err
	}
	if err := c.Select(l.db); err != nil {
		c.Close()
		return err
	}
	l.conn, l.stop = c, context.AfterFunc(l.ctx, func() { c.Close() })
	return nil
}

func (l *commandLine) disconnect() {
	l.stop()
	l.conn.Close()
	if l.inMulti {
		l.db = l.multiDB
	}
	l.conn, l.inMulti = nil, false
}

// exchange sends a command, displays all its replies, and returns the last reply.
func (l *commandLine) exchange(args command, display func(string)) (r resp.Value, err error) {
	isStream := args.isOneOf(streamingCommands) && !l.inMulti
	confirmations := 1
	if strings.HasSuffix(strings.ToUpper(args[0]), "UNSUBSCRIBE") {
		confirmations = max(1, len(args)-1)
	}
	verbatim := shell.IsVerbatim(args)
	l.conn.Send(args...)
	for confirmations > 0 {
		if r, err = l.conn.Reply(); err != nil {
			return r, err
		}
		if !l.inMulti && parseRedirection(r, "").host != "" {
			return r, nil // the caller follows the redirection
		}
		text := []byte(r.Str)
		if !verbatim || r.IsError() {
			text = shell.AppendReply(nil, &r)
		}
		if more := len(text) - maxShownBytes; more > 0 {
			text = fmt.Appendf(text[:maxShownBytes], "\n... and %d more bytes\n", more)
		}
		display(string(text))
		if r.IsError() || (!isStream && (r.Type != resp.TypePush || shell.IsMessage(r))) {
			confirmations--
		}
	}
	return r, nil
}

// trackState updates the selected database and the transaction state after the reply r to a command.
func (l *commandLine) trackState(args command, r resp.Value) {
	failed := r.IsError()
	switch name := strings.ToUpper(args[0]); {
	case name == "SELECT" && !failed && len(args) == 2:
		l.db, _ = strconv.Atoi(args[1])
	case name == "MULTI" && !failed:
		l.inMulti, l.multiDB = true, l.db
	case name == "EXEC" && l.inMulti:
		l.inMulti = false
		if failed || r.Null {
			l.db = l.multiDB
		}
	case name == "DISCARD" && !failed:
		l.inMulti, l.db = false, l.multiDB
	case name == "RESET" && !failed:
		l.inMulti, l.db = false, 0
	case name == "QUIT":
		l.disconnect()
	}
}

// dangerousCommands maps the commands that need confirmation to a description of their effect.
var dangerousCommands = map[string]string{
	"FLUSHALL":         "deletes all keys in all databases",
	"FLUSHDB":          "deletes all keys in this database",
	"SHUTDOWN":         "stops the server",
	"DEBUG":            "is meant for developers and can crash the server or corrupt its data",
	"KEYS":             "blocks the server while it lists all keys; use SCAN instead",
	"SWAPDB":           "swaps two databases for all clients",
	"REPLICAOF":        "starts or stops replication; starting it discards this server's keys",
	"SLAVEOF":          "starts or stops replication; starting it discards this server's keys",
	"FAILOVER":         "promotes a replica to master",
	"CLUSTER RESET":    "removes this node from its cluster",
	"FUNCTION FLUSH":   "deletes all functions",
	"CLUSTER FAILOVER": "promotes this replica to master",
	"RAFT TRANSFER":    "changes the leader, which disconnects its clients",
	"RAFT SWITCH":      "makes another site the one that votes",
	"RAFT RESOLVE":     "replaces the data of all other nodes with that of one",
	"RAFT ACCEPT-LOSS": "opens slots that may have lost keys",
	"RAFT REMOVE":      "removes a node from the Raft group",
	"RAFT RECOVER":     "with the group's name rebuilds the group from this node, which can lose acknowledged writes",
}

// warningFor returns the warning that the user must confirm before the command runs in database db, or "" if there is
// none.
func (v *session) warningFor(ctx context.Context, args command, db int) string {
	if len(args) == 0 {
		return ""
	}
	name := strings.ToUpper(args[0])
	if name == "KEYS" {
		size, err := v.run(ctx, "", db, []command{{"DBSIZE"}})
		if err == nil && !size[0].IsError() && size[0].Int < smallDatabaseKeys {
			return ""
		}
	}
	if len(args) > 1 && dangerousCommands[name] == "" {
		name += " " + strings.ToUpper(args[1])
	}
	if dangerousCommands[name] == "" {
		return ""
	}
	return name + " " + dangerousCommands[name] + "."
}
