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

	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/shell"
)

const (
	commandLinesMax = 8                      // of a session; the one that was not used longest gives way
	shownMax        = 1 << 20                // bytes of a reply that are shown
	redirectsMax    = 5                      // within a cluster, for one command
	fewKeys         = 10_000                 // that a server lists in no time
	tookLong        = 500 * time.Millisecond // from there on it is said how long
)

// commandLines are the visitor's command lines, and what they know about commands.
type commandLines struct {
	learn sync.Once
	help  shell.Help

	mu  sync.Mutex
	all []*commandLine // the last one was used last
}

// commandLine is a command line of the page. Its connection is its own, so that MULTI, WATCH, SELECT and HELLO last
// from one line to the next.
type commandLine struct {
	id      string // chosen by the page
	session *session
	ctx     context.Context // ends with the session, or when the command line gives way to another
	end     context.CancelFunc

	busy sync.Mutex   // held while a line runs; it guards what follows
	conn *remote.Conn // nil: not connected
	stop func() bool  // lets conn outlive ctx
	host string       // of conn, "" for the server itself
	db   int
	// inMulti says that a transaction is open, which began in multiDB.
	inMulti bool
	multiDB int
}

// commandLine returns the command line with an id; a new one begins in db.
func (v *session) commandLine(id string, db int) *commandLine {
	all := &v.lines
	all.mu.Lock()
	defer all.mu.Unlock()
	at := slices.IndexFunc(all.all, func(l *commandLine) bool { return l.id == id })
	if at < 0 {
		l := &commandLine{id: id, session: v, db: db}
		l.ctx, l.end = context.WithCancel(v.ctx)
		if len(all.all) == commandLinesMax {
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

// knowledge is what is known about the server's commands, or, if it does not tell, about ours.
func (v *session) knowledge() shell.Help {
	v.lines.learn.Do(func() {
		ctx, cancel := context.WithTimeout(v.ctx, patience)
		defer cancel()
		docs, err := v.run(ctx, "", 0, []command{{"COMMAND", "DOCS"}})
		if err != nil || docs[0].IsError() {
			v.lines.help = shell.BuiltinHelp()
			return
		}
		v.lines.help = shell.NewHelp(docs[0])
	})
	return v.lines.help
}

// complete tells what may follow a line, and with tab also which lines may be meant.
func (a *api) complete(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		DB   int
		Line string
		Tab  bool
	}
	if !read(w, r, &q) {
		return
	}
	help := v.knowledge()
	args, _ := words.Strings(q.Line)
	about := struct {
		Hint    string   `json:"hint"`
		Summary string   `json:"summary"`
		Lines   []string `json:"lines"`
	}{Hint: help.Hint(q.Line, args)}
	if e := help.Command(args); e != nil {
		about.Summary = e.Summary
	}
	if q.Tab {
		about.Lines = help.Completions(q.Line, args, func(args ...string) (resp.Value, error) {
			replies, err := v.run(r.Context(), "", q.DB, []command{args})
			if err != nil {
				return resp.Value{}, err
			}
			return replies[0], nil
		})
	}
	answer(w, http.StatusOK, about)
}

// output is a part of what a line leads to. The last one has the prompt.
type output struct {
	Text   string `json:"text,omitempty"`   // to be shown
	Ask    string `json:"ask,omitempty"`    // what harm the line does; it runs only if it comes again and is sure
	Prompt string `json:"prompt,omitempty"` // for the next line
	DB     int    `json:"db"`               // the database that the prompt shows
}

// line runs a line and sends a line of JSON, an output, for each reply. It ends with the request.
func (a *api) line(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		ID   string
		DB   int
		Line string
		Sure bool
	}
	if !read(w, r, &q) {
		return
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	box := newOutbox()
	slow := "" // why it ends before its end
	tell := func(o output) {
		text, _ := json.Marshal(o) // cannot fail for this type
		if !box.put(text) {
			slow = errSlow + "\n"
			cancel()
		}
	}
	go func() {
		l := v.commandLine(q.ID, q.DB)
		l.busy.Lock()
		defer l.busy.Unlock()
		args, ok := words.Strings(q.Line)
		harm := v.harmOf(ctx, args, l.db)
		var err error
		if ok && len(args) > 0 {
			var question string
			question, err = v.allow([]command{args}, q.Sure)
			harm = strings.TrimSpace(question + "\n" + harm)
		}
		switch {
		case ctx.Err() != nil: // the visitor did not want to wait for the line before
		case !ok:
			tell(output{Text: "Invalid argument(s)\n"})
		case len(args) == 0:
		case err != nil:
			tell(output{Text: "(error) " + err.Error() + "\n"})
		case harm != "" && !q.Sure:
			tell(output{Ask: harm})
		case strings.EqualFold(args[0], "help"):
			tell(output{Text: explain(v.knowledge(), args[1:])})
		default:
			l.run(ctx, args, func(text string) { tell(output{Text: text}) })
		}
		last, _ := json.Marshal(output{Text: slow, Prompt: l.prompt(), DB: l.db})
		box.end(last)
	}()
	relay(w, box, v)
}

// explain is the reply to HELP.
func explain(help shell.Help, topic []string) string {
	if len(topic) == 0 {
		return "HELP and a command tells what it does. Tab completes commands, options and keys.\n"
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

// run runs a command and shows the replies. When ctx ends the connection is closed: that is the only way to end what
// has no end.
func (l *commandLine) run(ctx context.Context, args command, show func(string)) {
	if args.is(refused) && !strings.HasSuffix(strings.ToUpper(args[0]), "UNSUBSCRIBE") {
		show(fmt.Sprintf("(error) %s has no use here\n", strings.ToUpper(args[0])))
		return
	}
	start := time.Now()
	var to redirection
	for range redirectsMax {
		if err := l.connect(); err != nil {
			show(fmt.Sprintf("Could not connect: %v\n", err))
			l.host = "" // a node that a cluster had may be gone
			return
		}
		c := l.conn
		stop := context.AfterFunc(ctx, func() { c.Close() })
		var last resp.Value
		var err error
		if to.asking {
			_, err = c.Do("ASKING")
		}
		if err == nil {
			last, err = l.exchange(args, show)
		}
		if !stop() || err != nil {
			l.disconnect()
			if ctx.Err() == nil {
				show(fmt.Sprintf("Error: the connection is lost: %v\n", err))
			}
			return
		}
		l.follow(args, last)
		to = redirected(last, l.address())
		if to.host == "" || l.inMulti {
			break
		}
		if err := l.session.reach(ctx, to.host); err != nil {
			show(err.Error() + "\n")
			return
		}
		l.disconnect()
		l.host = to.host
		show("-> Redirected to " + to.host + "\n")
	}
	if took := time.Since(start); took >= tookLong {
		show(fmt.Sprintf("(%.2fs)\n", took.Seconds()))
	}
}

func (l *commandLine) address() string {
	if l.host != "" {
		return l.host
	}
	return l.session.server.Hosts[0]
}

// connect makes sure that there is a connection. Like redis-cli's, it speaks RESP2 until a HELLO.
func (l *commandLine) connect() error {
	if l.conn != nil {
		return nil
	}
	c, err := l.session.dial(l.host)
	if err != nil {
		return err
	}
	var refused remote.ReplyError
	if _, err := c.Do("HELLO", "2"); err != nil && !errors.As(err, &refused) {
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

// exchange sends a command and shows its reply, or replies, as long as some come. It returns the last one.
func (l *commandLine) exchange(args command, show func(string)) (r resp.Value, err error) {
	endless := args.is(streaming) && !l.inMulti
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
		if !l.inMulti && redirected(r, "").host != "" {
			return r, nil // run goes there
		}
		text := []byte(r.Str)
		if !verbatim || r.IsError() {
			text = shell.AppendReply(nil, &r)
		}
		if more := len(text) - shownMax; more > 0 {
			text = fmt.Appendf(text[:shownMax], "\n... and %d bytes more\n", more)
		}
		show(string(text))
		if r.IsError() || !endless && (r.Type != resp.TypePush || shell.IsMessage(r)) {
			confirmations--
		}
	}
	return r, nil
}

// follow keeps up with what a command that was answered did to the connection.
func (l *commandLine) follow(args command, r resp.Value) {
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

// harms are commands that can do harm, and what they do.
var harms = map[string]string{
	"FLUSHALL":       "deletes all keys of all databases",
	"FLUSHDB":        "deletes all keys of this database",
	"SHUTDOWN":       "stops the server",
	"DEBUG":          "is made for developers, and can stop or damage the server",
	"KEYS":           "stops the server while it lists all keys; SCAN does not",
	"SWAPDB":         "exchanges the keys of two databases for everybody",
	"REPLICAOF":      "makes this server a copy of another one, without its own keys, or ends that",
	"SLAVEOF":        "makes this server a copy of another one, without its own keys, or ends that",
	"FAILOVER":       "makes a replica the master",
	"CLUSTER RESET":  "takes this node out of its cluster",
	"FUNCTION FLUSH": "deletes all functions",
}

// harmOf tells what harm a command may do in a database, "" for most.
func (v *session) harmOf(ctx context.Context, args command, db int) string {
	if len(args) == 0 {
		return ""
	}
	name := strings.ToUpper(args[0])
	if name == "KEYS" {
		size, err := v.run(ctx, "", db, []command{{"DBSIZE"}})
		if err == nil && !size[0].IsError() && size[0].Int < fewKeys {
			return ""
		}
	}
	if len(args) > 1 && harms[name] == "" {
		name += " " + strings.ToUpper(args[1])
	}
	if harms[name] == "" {
		return ""
	}
	return name + " " + harms[name] + "."
}
