package console

import (
	"net/http"

	"vermilion/internal/tools/console/decode"
)

// decodeValue handles /api/decode. It decompresses and deserializes a value sent by the web page.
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
