package console

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// Only a visitor who types the address or reloads the page is spared the process that keeps other pages away from it.
func TestOpener(t *testing.T) {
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
