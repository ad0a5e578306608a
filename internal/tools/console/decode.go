package console

import (
	"net/http"

	"vermilion/internal/tools/console/decode"
)

// decodeValue decompresses and deserializes a value that the page sends.
func (a *api) decodeValue(w http.ResponseWriter, r *http.Request, _ *session) {
	var q struct{ Value any }
	if !readJSON(w, r, &q) {
		return
	}
	value, err := parseCommand([]any{q.Value})
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	writeJSON(w, http.StatusOK, decode.Decode([]byte(value[0])))
}
