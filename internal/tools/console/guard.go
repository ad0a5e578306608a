package console

import (
	"net"
	"net/http"
	"slices"
	"strings"
)

// newHandler returns the handler for the pages and APIs of all servers. Each server has its own URL path and its own
// sessions, and its session cookie is scoped to that path.
//
// hostNames lists the accepted host names other than localhost. cookieName is the name of the session cookie. Browsers
// share cookies across ports, so two consoles on the same host must use different cookie names.
func newHandler(all []*sessions, hostNames []string, cookieName string, secure bool) http.Handler {
	files := newStaticFiles()
	mux := http.NewServeMux()
	var targets []*target
	for _, s := range all {
		targets = append(targets, s.target)
	}
	for _, s := range all {
		path := s.target.Path
		a := &api{sessions: s, targets: targets, path: path, cookie: cookieName, secure: secure}
		serverMux := http.NewServeMux()
		a.register(serverMux)
		serverMux.HandleFunc("GET /", files.serve)
		mux.Handle(path, http.StripPrefix(strings.TrimSuffix(path, "/"), serverMux))
	}
	if len(all) > 1 {
		mux.HandleFunc("/", files.serve)
		mux.Handle("/{$}", http.RedirectHandler(targets[0].Path, http.StatusFound))
	}
	csrf := http.NewCrossOriginProtection()
	return guard(hostNames, files.policy, csrf.Handler(mux))
}

// guard sets the security headers and rejects unknown Host headers to prevent DNS rebinding. IP addresses cannot be
// rebound and are always accepted.
func guard(hostNames []string, policy string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Referrer-Policy", "no-referrer")
		// Cross-Origin-Opener-Policy prevents a page that opened the console from keeping a reference to the console's
		// window. The header makes the browser start a new process, which takes about 100 ms, so it is omitted when the
		// user typed the URL or reloaded the page.
		if from := r.Header.Get("Sec-Fetch-Site"); from != "none" && from != "same-origin" {
			h.Set("Cross-Origin-Opener-Policy", "same-origin")
		}
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		host := r.Host
		if name, _, err := net.SplitHostPort(host); err == nil {
			host = name
		}
		host = strings.ToLower(strings.Trim(host, "[]"))
		if host != "localhost" && net.ParseIP(host) == nil && !slices.Contains(hostNames, host) {
			writeError(w, http.StatusMisdirectedRequest, "unknown host name; allow it with the option --name "+host)
			return
		}
		next.ServeHTTP(w, r)
	})
}
