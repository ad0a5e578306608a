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
	maxRequestBytes = 64 << 20         // size limit of a request body
	maxLoginBytes   = 64 << 10         // size limit of a request body that is accepted before login
	commandTimeout  = 30 * time.Second // time limit for the replies to one request, including blocking commands
	tokenHeader     = "X-Console-Token"
)

// api serves the JSON API for one server. The package documentation describes the endpoints.
type api struct {
	sessions *sessions
	targets  []*target // all servers that the console shows
	path     string    // URL path of this server's page
	cookie   string    // name of the session cookie
	secure   bool      // the page is served over TLS
}

func (a *api) register(mux *http.ServeMux) {
	mux.HandleFunc("POST /api/servers", a.servers)
	mux.HandleFunc("POST /api/session", a.session)
	mux.HandleFunc("POST /api/reading", a.authorized(a.setReadOnly))
	mux.HandleFunc("POST /api/login", a.login)
	mux.HandleFunc("POST /api/logout", a.authorized(a.logout))
	mux.HandleFunc("POST /api/rights", a.authorized(a.permissions))
	mux.HandleFunc("POST /api/command", a.authorized(a.command))
	mux.HandleFunc("POST /api/each", a.authorized(a.each))
	mux.HandleFunc("POST /api/scan", a.authorized(a.scan))
	mux.HandleFunc("POST /api/export", a.authorized(a.export))
	mux.HandleFunc("POST /api/import", a.authorized(a.importFile))
	mux.HandleFunc("POST /api/decode", a.authorized(a.decodeValue))
	mux.HandleFunc("POST /api/stream", a.authorized(a.stream))
	mux.HandleFunc("POST /api/line", a.authorized(a.line))
	mux.HandleFunc("POST /api/complete", a.authorized(a.complete))
	mux.HandleFunc("POST /api/parameters", a.authorized(a.parameters))
	mux.HandleFunc("POST /api/cluster", a.authorized(a.cluster))
}

// writeError sends an error response.
func writeError(w http.ResponseWriter, status int, text string) {
	writeJSON(w, status, map[string]string{"error": text})
}

// writeIfError reports whether err is an error, and if so sends it as the response.
func writeIfError(w http.ResponseWriter, status int, err error) bool {
	if err != nil {
		writeError(w, status, err.Error())
	}
	return err != nil
}

// writeEncoded sends a response that is JSON already.
func writeEncoded(w http.ResponseWriter, data []byte) {
	w.Header().Set("Content-Type", "application/json")
	w.Write(data)
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails if the client has gone
}

// readJSON decodes the request body and reports whether it succeeded. On failure it sends an error response.
func readJSON(w http.ResponseWriter, r *http.Request, dst any) bool {
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBytes)).Decode(dst); err != nil {
		writeError(w, http.StatusBadRequest, "malformed request: "+err.Error())
		return false
	}
	return true
}

// find returns the session that the request's cookie identifies, or nil.
func (a *api) find(r *http.Request) *session {
	c, err := r.Cookie(a.cookie)
	if err != nil {
		return nil
	}
	return a.sessions.find(c.Value)
}

// authorized wraps next so that requests without a valid session cookie and CSRF token are rejected.
func (a *api) authorized(next func(http.ResponseWriter, *http.Request, *session)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		v := a.find(r)
		switch {
		case v == nil:
			writeError(w, http.StatusUnauthorized, "not logged in")
		case r.Header.Get(tokenHeader) != v.token:
			writeError(w, http.StatusUnauthorized, "missing or invalid session token")
		default:
			next(w, r, v)
		}
	}
}

// loginRequest is the body of /api/login and /api/session.
type loginRequest struct {
	User, Password string
	Commands       []string // the response reports whether the user may run each of these commands
	Begin          bool     // if there is no session, try to log in without a password
}

// session handles /api/session. It returns, in one response, everything that the web page needs to render its header
// and navigation.
func (a *api) session(w http.ResponseWriter, r *http.Request) {
	var request loginRequest
	r.Body = http.MaxBytesReader(w, r.Body, maxLoginBytes)
	if !readJSON(w, r, &request) {
		return
	}
	switch v := a.find(r); {
	case v != nil:
		writeSession(w, r, v, request.Commands)
	case request.Begin:
		a.authenticate(w, r, loginRequest{Commands: request.Commands})
	default:
		writeError(w, http.StatusUnauthorized, "not logged in")
	}
}

// writeSession responds with the session's token and user, and with the user's permission for each of the commands.
func writeSession(w http.ResponseWriter, r *http.Request, v *session, commands []string) {
	ctx, cancel := context.WithTimeoutCause(r.Context(), commandTimeout, errCommandTimeout)
	defer cancel()
	permitted, err := v.checkPermissions(ctx, "", commands, nil)
	if err != nil {
		writeError(w, http.StatusBadGateway, cmp.Or(context.Cause(ctx), err).Error())
		return
	}
	response := map[string]any{
		"token": v.token, "user": v.user, "server": v.server.String(), "db": v.server.DB, "may": permitted,
		"open": v.server.User+v.server.Password == "", "reading": v.readOnly.Load(), "fixed": v.target.readOnly}
	switch {
	case v.group != nil:
		response["raft"], response["durableCluster"] = v.group.name, v.group.cluster
	case v.server.Master != "":
		response["master"], response["sentinels"] = v.server.Master, v.server.Hosts
	}
	writeJSON(w, http.StatusOK, response)
}

// permissions reports which commands the user may run on a key.
func (a *api) permissions(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		Commands []string
		Key      argument
	}
	if !readJSON(w, r, &q) {
		return
	}
	ctx, cancel := context.WithTimeoutCause(r.Context(), commandTimeout, errCommandTimeout)
	defer cancel()
	permitted, err := v.checkPermissions(ctx, "", q.Commands, (*string)(&q.Key))
	if err != nil {
		writeError(w, http.StatusBadGateway, cmp.Or(context.Cause(ctx), err).Error())
		return
	}
	writeJSON(w, http.StatusOK, map[string]any{"may": permitted})
}

func (a *api) login(w http.ResponseWriter, r *http.Request) {
	var request loginRequest
	r.Body = http.MaxBytesReader(w, r.Body, maxLoginBytes)
	if readJSON(w, r, &request) {
		a.authenticate(w, r, request)
	}
}

// authenticate logs a user in, subject to the login rate limit.
func (a *api) authenticate(w http.ResponseWriter, r *http.Request, request loginRequest) {
	limiter := &a.sessions.limiter
	from := limiter.clientNetwork(r)
	if wait := limiter.acquire(from, time.Now()); wait > 0 {
		writeError(w, http.StatusTooManyRequests, fmt.Sprintf(
			"Too many login attempts from your address. Try again in %.0f s.",
			math.Ceil(wait.Seconds())))
		return
	}
	cookie, v, err := a.sessions.login(request.User, request.Password)
	var replyErr remote.ReplyError
	isRefused := errors.As(err, &replyErr)
	// Only rejected credentials count as a failed attempt, so refund the attempt in all other cases. That includes two
	// kinds of error reply. The web page sends empty credentials just to test whether a login is required. A server at
	// maxclients rejects the connection without checking the credentials.
	isFull := strings.HasPrefix(string(replyErr), "ERR max number of clients")
	if !isRefused || isFull || request.User+request.Password == "" {
		limiter.refund(from)
	}
	switch {
	case isRefused:
		writeError(w, http.StatusUnauthorized, string(replyErr))
	case err != nil:
		writeError(w, http.StatusBadGateway, fmt.Sprintf("cannot connect to %s: %v", a.sessions.server, err))
	default:
		a.setCookie(w, cookie, 0)
		writeSession(w, r, v, request.Commands)
	}
}

// setReadOnly switches the session's read-only mode on or off. The mode cannot be turned off for a server that is
// configured as read-only.
func (a *api) setReadOnly(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct{ On bool }
	if readJSON(w, r, &q) {
		v.readOnly.Store(q.On || v.target.readOnly)
		writeJSON(w, http.StatusOK, struct{}{})
	}
}

func (a *api) logout(w http.ResponseWriter, r *http.Request, _ *session) {
	if c, err := r.Cookie(a.cookie); err == nil {
		a.sessions.logout(c.Value)
	}
	a.setCookie(w, "", -1)
	writeJSON(w, http.StatusOK, struct{}{})
}

// setCookie sets the session cookie. With an age of 0 the cookie lasts until the browser closes; -1 deletes it.
func (a *api) setCookie(w http.ResponseWriter, value string, age int) {
	path := (&url.URL{Path: a.path}).EscapedPath() // browsers match cookies against the escaped path
	http.SetCookie(w, &http.Cookie{Name: a.cookie, Value: value, Path: path, MaxAge: age,
		HttpOnly: true, Secure: a.secure, SameSite: http.SameSiteStrictMode})
}

var errCommandTimeout = fmt.Errorf("the server did not reply within %v", commandTimeout)

// command runs a batch of commands, optionally as a compare-and-set, and responds with their replies.
func (a *api) command(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		DB       int
		Node     string
		Commands []command
		If       *condition
		Keep     int64 // truncate each string in the replies to this many bytes; 0 for no limit
		Sure     bool  // the user has confirmed the change; see checkWrite
	}
	if !readJSON(w, r, &q) {
		return
	}
	commands, checks := q.Commands, q.If.checks()
	all := slices.Concat(commands, checks)
	if writeIfError(w, http.StatusBadRequest, checkSingleReply(all)) || !v.allowWrite(w, all, q.Sure) {
		return
	}
	ctx, cancel := context.WithTimeoutCause(r.Context(), commandTimeout, errCommandTimeout)
	defer cancel()
	ctx = context.WithValue(ctx, truncateKey{}, q.Keep)
	if writeIfError(w, http.StatusBadRequest, v.checkHost(ctx, q.Node)) {
		return
	}
	var result []byte
	var err error
	if q.If != nil {
		result, err = v.runIf(ctx, q.Node, q.DB, q.If, checks, commands)
	} else {
		var replies []resp.Value
		replies, err = v.run(ctx, q.Node, q.DB, commands)
		if err == nil && !changesConnState(commands) {
			err = v.followRedirects(ctx, q.Node, q.DB, commands, replies)
		}
		result = appendNamed(nil, "replies", replies)
	}
	if !writeIfError(w, http.StatusBadGateway, err) {
		writeEncoded(w, result)
	}
}

// stream runs MONITOR or a SUBSCRIBE command and sends each message as a line of JSON. Empty lines serve as
// keep-alives.
func (a *api) stream(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		DB      int
		Node    string
		Command command
	}
	if !readJSON(w, r, &q) || writeIfError(w, http.StatusBadRequest, v.checkHost(r.Context(), q.Node)) {
		return
	}
	if len(q.Command) == 0 || !q.Command.isOneOf(streamingCommands) {
		writeError(w, http.StatusBadRequest, fmt.Sprintf("%q is not a streaming command", q.Command))
		return
	}
	node, noLeader := v.route(r.Context(), q.Node)
	if noLeader != nil {
		writeError(w, http.StatusBadGateway, noLeader.Error())
		return
	}
	c, release, err := v.acquire(r.Context(), node, q.DB)
	if writeIfError(w, http.StatusBadGateway, err) {
		return
	}
	defer release()
	defer c.Close()
	defer context.AfterFunc(r.Context(), func() { c.Close() })()
	defer context.AfterFunc(v.ctx, func() { c.Close() })()
	box := newOutbox()
	go func() {
		var last []byte
		defer func() { box.end(last) }()
		defer c.Close()
		c.Send(q.Command...)
		for {
			m, err := c.Reply()
			if err != nil {
				if v.ctx.Err() == nil {
					last = appendTyped(nil, "error", fmt.Sprintf("The connection to the server was closed (%v).", err))
				}
				return
			}
			if !box.put(appendReply(nil, m)) {
				last = appendTyped(nil, "error", overflowText)
				return
			}
		}
	}()
	relay(w, box, v)
}
