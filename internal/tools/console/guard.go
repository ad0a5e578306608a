package console

import (
	"net"
	"net/http"
	"slices"
	"strings"
)

// newHandler serves the pages of all servers and their requests. names are the host's names besides localhost, cookie
// is the name of the sessions' cookies, which browsers share between ports. Each server has sessions and a path of its
// own: a cookie goes only to the server that has given it.
func newHandler(all []*sessions, names []string, cookie string, secure bool) http.Handler {
	files := newFiles()
	mux := http.NewServeMux()
	var targets []*target
	for _, s := range all {
		targets = append(targets, s.target)
	}
	for _, s := range all {
		path := s.target.Path
		a := &api{sessions: s, targets: targets, path: path, cookie: cookie, secure: secure}
		own := http.NewServeMux()
		a.register(own)
		own.HandleFunc("GET /", files.serve)
		mux.Handle(path, http.StripPrefix(strings.TrimSuffix(path, "/"), own))
	}
	if len(all) > 1 {
		mux.HandleFunc("/", files.serve)
		mux.Handle("/{$}", http.RedirectHandler(targets[0].Path, http.StatusFound))
	}
	foreign := http.NewCrossOriginProtection()
	return guard(names, files.policy, foreign.Handler(mux))
}

// guard refuses hosts that are not ours and sets what browsers have to keep. An address cannot be rebound to another
// machine, so only names are compared.
func guard(names []string, policy string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Referrer-Policy", "no-referrer")
		// A page that has opened this one must not hold on to it. Browsers start another process for that, which takes
		// them a tenth of a second: if the visitor has typed the address or reloaded the page, that is not needed.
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
		if host != "localhost" && net.ParseIP(host) == nil && !slices.Contains(names, host) {
			fail(w, http.StatusMisdirectedRequest, "this host name needs the option --name "+host)
			return
		}
		next.ServeHTTP(w, r)
	})
}
