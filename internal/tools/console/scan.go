package console

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"vermilion/internal/net/resp"
)

const (
	scanCount = 1000 // COUNT of each SCAN
	// time limit per request, so that the page can show progress during a long scan
	scanBudget = 200 * time.Millisecond
	// pause after each SCAN batch whose key sizes were measured; about as long as one batch takes
	scanPause     = time.Millisecond
	memorySamples = 20_000 // SAMPLES of MEMORY USAGE; the size of larger keys is extrapolated
)

// scan handles /api/scan. It repeats SCAN on one server until it has enough keys or scanBudget has elapsed. The loop
// runs here rather than in the browser, because a browser round trip per SCAN would dominate the time when few keys
// match. Measuring key sizes is expensive, so when sizes are requested, scan pauses between batches to leave the server
// time for other clients.
func (a *api) scan(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		DB                          int
		Node, Cursor, Pattern, Type string
		Sizes                       bool // also return the memory usage of each key
		Limit                       int  `json:"most"` // stop after finding this many keys
	}
	if !readJSON(w, r, &q) {
		return
	}
	ctx, cancel := context.WithTimeoutCause(r.Context(), commandTimeout, errCommandTimeout)
	defer cancel()
	if err := v.checkHost(ctx, q.Node); err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	step := command{"SCAN", q.Cursor, "MATCH", q.Pattern, "COUNT", strconv.Itoa(scanCount)}
	if q.Type != "" {
		step = append(step, "TYPE", q.Type)
	}
	var keys, sizes []resp.Value
	scanned := 0
	for end := time.Now().Add(scanBudget); ; {
		replies, err := v.run(ctx, q.Node, q.DB, []command{step})
		if err == nil && (replies[0].IsError() || len(replies[0].Elems) != 2) {
			err = fmt.Errorf("%s", replies[0].Str)
		}
		if err != nil {
			writeError(w, http.StatusBadGateway, err.Error())
			return
		}
		found := replies[0].Elems[1].Elems
		if q.Sizes && len(found) > 0 {
			measured, err := v.measure(ctx, q.Node, q.DB, found)
			if err != nil {
				writeError(w, http.StatusBadGateway, err.Error())
				return
			}
			sizes = append(sizes, measured...)
		}
		keys = append(keys, found...)
		scanned += scanCount
		step[1] = replies[0].Elems[0].Str
		if step[1] == "0" || len(keys) >= q.Limit || time.Now().After(end) {
			break
		}
		if q.Sizes {
			time.Sleep(scanPause)
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.Write(appendScanned(step[1], scanned, keys, sizes))
}

// measure returns the reply to MEMORY USAGE for each key: an integer, null if the key no longer exists, or an error.
func (v *session) measure(ctx context.Context, host string, db int, keys []resp.Value) ([]resp.Value, error) {
	commands := make([]command, len(keys))
	for i, key := range keys {
		commands[i] = command{"MEMORY", "USAGE", key.Str, "SAMPLES", strconv.Itoa(memorySamples)}
	}
	return v.run(ctx, host, db, commands)
}

func appendScanned(cursor string, scanned int, keys, sizes []resp.Value) []byte {
	dst := appendString([]byte(`{"cursor":`), cursor)
	dst = strconv.AppendInt(append(dst, `,"looked":`...), int64(scanned), 10)
	dst = appendReplies(append(dst, `,"keys":`...), keys)
	return append(appendReplies(append(dst, `,"sizes":`...), sizes), '}')
}
