package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
)

const (
	requestMax  = 64 << 20         // bytes of a request
	loginMax    = 64 << 10         // of one without a session
	patience    = 30 * time.Second // for the replies to a request, so that a command may block for less
	tokenHeader = "X-Console-Token"
)

// api answers what the page asks; see the package's documentation.
type api struct {
	sessions *sessions
	targets  []*target // all servers of the console
	path     string    // of this server's page
	cookie   string    // its name
	secure   bool      // the page is served with TLS
}

func (a *api) register(mux *http.ServeMux) {
	mux.HandleFunc("POST /api/servers", a.servers)
	mux.HandleFunc("POST /api/session", a.session)
	mux.HandleFunc("POST /api/reading", a.authorized(a.reading))
	mux.HandleFunc("POST /api/login", a.login)
	mux.HandleFunc("POST /api/logout", a.authorized(a.logout))
	mux.HandleFunc("POST /api/rights", a.authorized(a.rights))
	mux.HandleFunc("POST /api/command", a.authorized(a.command))
	mux.HandleFunc("POST /api/each", a.authorized(a.each))
	mux.HandleFunc("POST /api/scan", a.authorized(a.scan))
	mux.HandleFunc("POST /api/export", a.authorized(a.export))
	mux.HandleFunc("POST /api/import", a.authorized(a.load))
	mux.HandleFunc("POST /api/decode", a.authorized(a.unpack))
	mux.HandleFunc("POST /api/stream", a.authorized(a.stream))
	mux.HandleFunc("POST /api/line", a.authorized(a.line))
	mux.HandleFunc("POST /api/complete", a.authorized(a.complete))
	mux.HandleFunc("POST /api/parameters", a.authorized(a.parameters))
	mux.HandleFunc("POST /api/cluster", a.authorized(a.cluster))
}

// fail answers with what went wrong.
func fail(w http.ResponseWriter, status int, text string) {
	answer(w, status, map[string]string{"error": text})
}

func answer(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(v)
}

// read reads a request; if it cannot be understood, that was answered.
func read(w http.ResponseWriter, r *http.Request, into any) bool {
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, requestMax)).Decode(into); err != nil {
		fail(w, http.StatusBadRequest, "the request cannot be understood: "+err.Error())
		return false
	}
	return true
}

// find returns the visitor's session, nil if there is none.
func (a *api) find(r *http.Request) *session {
	c, err := r.Cookie(a.cookie)
	if err != nil {
		return nil
	}
	return a.sessions.find(c.Value)
}

// authorized refuses requests without a session and its token.
func (a *api) authorized(next func(http.ResponseWriter, *http.Request, *session)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		v := a.find(r)
		switch {
		case v == nil:
			fail(w, http.StatusUnauthorized, "not logged in")
		case r.Header.Get(tokenHeader) != v.token:
			fail(w, http.StatusUnauthorized, "the request lacks the session's token")
		default:
			next(w, r, v)
		}
	}
}

// visit is how a visitor comes in.
type visit struct {
	User, Password string
	Commands       []string // of which the visitor wants to know whether they may be run
	Begin          bool     // without a session: begin one, if the server wants no password
}

// session answers all at once that the page has to know before it can show its frame.
func (a *api) session(w http.ResponseWriter, r *http.Request) {
	var who visit
	r.Body = http.MaxBytesReader(w, r.Body, loginMax)
	if !read(w, r, &who) {
		return
	}
	switch v := a.find(r); {
	case v != nil:
		welcome(w, r, v, who.Commands)
	case who.Begin:
		a.begin(w, r, visit{Commands: who.Commands})
	default:
		fail(w, http.StatusUnauthorized, "not logged in")
	}
}

func welcome(w http.ResponseWriter, r *http.Request, v *session, commands []string) {
	ctx, cancel := context.WithTimeoutCause(r.Context(), patience, errImpatient)
	defer cancel()
	may, err := v.may(ctx, "", commands, nil)
	if err != nil {
		fail(w, http.StatusBadGateway, cmp.Or(context.Cause(ctx), err).Error())
		return
	}
	about := map[string]any{
		"token": v.token, "user": v.user, "server": v.server.String(), "db": v.server.DB, "may": may,
		"open": v.server.User+v.server.Password == "", "reading": v.readOnly.Load(), "fixed": v.target.readOnly}
	if v.server.Master != "" {
		about["master"], about["sentinels"] = v.server.Master, v.server.Hosts
	}
	answer(w, http.StatusOK, about)
}

// rights answers which commands the visitor may run on a key.
func (a *api) rights(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		Commands []string
		Key      any
	}
	if !read(w, r, &q) {
		return
	}
	key, err := parseCommand([]any{q.Key})
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	ctx, cancel := context.WithTimeoutCause(r.Context(), patience, errImpatient)
	defer cancel()
	may, err := v.may(ctx, "", q.Commands, &key[0])
	if err != nil {
		fail(w, http.StatusBadGateway, cmp.Or(context.Cause(ctx), err).Error())
		return
	}
	answer(w, http.StatusOK, map[string]any{"may": may})
}

func (a *api) login(w http.ResponseWriter, r *http.Request) {
	var who visit
	r.Body = http.MaxBytesReader(w, r.Body, loginMax)
	if read(w, r, &who) {
		a.begin(w, r, who)
	}
}

// begin logs a visitor in.
func (a *api) begin(w http.ResponseWriter, r *http.Request, who visit) {
	attempts := &a.sessions.attempts
	from := attempts.origin(r)
	if wait := attempts.begin(from, time.Now()); wait > 0 {
		fail(w, http.StatusTooManyRequests, fmt.Sprintf(
			"There were too many attempts to log in from your address. Try again in %.0f s.",
			math.Ceil(wait.Seconds())))
		return
	}
	cookie, v, err := a.sessions.login(who.User, who.Password)
	var refused remote.ReplyError
	isRefused := errors.As(err, &refused)
	// The page sends neither user nor password to find out whether one is needed. A server that is full reads none.
	isFull := strings.HasPrefix(string(refused), "ERR max number of clients")
	if !isRefused || isFull || who.User+who.Password == "" {
		attempts.forgive(from)
	}
	switch {
	case isRefused:
		fail(w, http.StatusUnauthorized, string(refused))
	case err != nil:
		fail(w, http.StatusBadGateway, fmt.Sprintf("%s cannot be reached: %v", a.sessions.server, err))
	default:
		a.setCookie(w, cookie, 0)
		welcome(w, r, v, who.Commands)
	}
}

// reading is the visitor's switch that keeps everything as it is.
func (a *api) reading(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct{ On bool }
	if read(w, r, &q) {
		v.readOnly.Store(q.On || v.target.readOnly)
		answer(w, http.StatusOK, struct{}{})
	}
}

func (a *api) logout(w http.ResponseWriter, r *http.Request, _ *session) {
	if c, err := r.Cookie(a.cookie); err == nil {
		a.sessions.logout(c.Value)
	}
	a.setCookie(w, "", -1)
	answer(w, http.StatusOK, struct{}{})
}

// setCookie gives the browser a cookie until it ends, or with an age of -1 takes it away.
func (a *api) setCookie(w http.ResponseWriter, value string, age int) {
	path := (&url.URL{Path: a.path}).EscapedPath() // as browsers write it
	http.SetCookie(w, &http.Cookie{Name: a.cookie, Value: value, Path: path, MaxAge: age,
		HttpOnly: true, Secure: a.secure, SameSite: http.SameSiteStrictMode})
}

var errImpatient = fmt.Errorf("the server has not replied within %v", patience)

func (a *api) command(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		DB       int
		Node     string
		Commands [][]any
		If       *condition
		Keep     int64 // bytes of each string in the replies, 0: all
		Sure     bool  // the visitor was asked, see allow
	}
	if !read(w, r, &q) {
		return
	}
	commands, err := parseCommands(q.Commands)
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	looks, err := q.If.looks()
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	if !v.ask(w, slices.Concat(commands, looks), q.Sure) {
		return
	}
	ctx, cancel := context.WithTimeoutCause(r.Context(), patience, errImpatient)
	defer cancel()
	ctx = context.WithValue(ctx, keepKey{}, q.Keep)
	if err := v.reach(ctx, q.Node); err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	var result []byte
	if q.If != nil {
		result, err = v.runIf(ctx, q.Node, q.DB, q.If, looks, commands)
	} else {
		var replies []resp.Value
		replies, err = v.run(ctx, q.Node, q.DB, commands)
		if err == nil && !leavesTraces(commands) {
			err = v.follow(ctx, q.Node, commands, replies)
		}
		result = appendNamed(nil, "replies", replies)
	}
	if err != nil {
		fail(w, http.StatusBadGateway, err.Error())
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Write(result)
}

// stream sends a line for each message of a command that has no end, and empty ones while there are none.
func (a *api) stream(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		DB      int
		Node    string
		Command []any
	}
	if !read(w, r, &q) {
		return
	}
	command, err := parseCommand(q.Command)
	if err == nil && !command.is(streaming) {
		err = fmt.Errorf("%q is not followed by messages", command)
	}
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	if err := v.reach(r.Context(), q.Node); err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	c, free, err := v.take(r.Context(), q.Node, q.DB)
	if err != nil {
		fail(w, http.StatusBadGateway, err.Error())
		return
	}
	defer free()
	defer c.Close()
	defer context.AfterFunc(r.Context(), func() { c.Close() })()
	defer context.AfterFunc(v.ctx, func() { c.Close() })()
	box := newOutbox()
	go func() {
		var last []byte
		defer func() { box.end(last) }()
		defer c.Close()
		c.Send(command...)
		for {
			m, err := c.Reply()
			if err != nil {
				return
			}
			if !box.put(appendReply(nil, m)) {
				last = appendTyped(nil, "error", errSlow)
				return
			}
		}
	}()
	relay(w, box, v)
}
