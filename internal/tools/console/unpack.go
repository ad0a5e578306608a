package console

import (
	"net/http"

	"vermilion/internal/tools/console/decode"
)

// unpack makes text of a value that the page has.
func (a *api) unpack(w http.ResponseWriter, r *http.Request, _ *session) {
	var q struct{ Value any }
	if !read(w, r, &q) {
		return
	}
	value, err := parseCommand([]any{q.Value})
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	answer(w, http.StatusOK, decode.Decode([]byte(value[0])))
}
