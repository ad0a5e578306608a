package console

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// Cross-Origin-Opener-Policy is omitted only when the user typed the URL or reloaded the page.
func TestOpenerPolicy(t *testing.T) {
	t.Parallel()
	h := guard(nil, "", http.NotFoundHandler())
	for from, want := range map[string]string{
		"none": "", "same-origin": "", "same-site": "same-origin", "cross-site": "same-origin", "": "same-origin",
	} {
		r := httptest.NewRequest("GET", "http://127.0.0.1/", nil)
		r.Header.Set("Sec-Fetch-Site", from)
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if got := w.Header().Get("Cross-Origin-Opener-Policy"); got != want {
			t.Errorf("from %q: %q, want %q", from, got, want)
		}
	}
}
