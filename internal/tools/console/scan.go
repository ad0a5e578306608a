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
	scanStep    = 1000                   // keys that the server looks at in one SCAN
	scanTime    = 200 * time.Millisecond // for a request, which then tells the page how far it is
	scanRest    = time.Millisecond       // after a step with sizes, which takes the server about as long
	samplesMost = 20_000                 // elements of a key that are measured: the rest is taken to be like them
)

// scan looks at a part of the keys of one server: for a pattern without a match a round trip to the browser for each
// step would take longer than the server does. Others are served between the steps, and while keys are measured, which
// takes longer, there are rests for them.
func (a *api) scan(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		DB                          int
		Node, Cursor, Pattern, Type string
		Sizes                       bool // measure each key
		Most                        int  // keys, after which it ends early
	}
	if !read(w, r, &q) {
		return
	}
	ctx, cancel := context.WithTimeoutCause(r.Context(), patience, errImpatient)
	defer cancel()
	if err := v.reach(ctx, q.Node); err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	step := command{"SCAN", q.Cursor, "MATCH", q.Pattern, "COUNT", strconv.Itoa(scanStep)}
	if q.Type != "" {
		step = append(step, "TYPE", q.Type)
	}
	var keys, sizes []resp.Value
	looked := 0
	for end := time.Now().Add(scanTime); ; {
		replies, err := v.run(ctx, q.Node, q.DB, []command{step})
		if err == nil && (replies[0].IsError() || len(replies[0].Elems) != 2) {
			err = fmt.Errorf("%s", replies[0].Str)
		}
		if err != nil {
			fail(w, http.StatusBadGateway, err.Error())
			return
		}
		found := replies[0].Elems[1].Elems
		if q.Sizes && len(found) > 0 {
			measured, err := v.measure(ctx, q.Node, q.DB, found)
			if err != nil {
				fail(w, http.StatusBadGateway, err.Error())
				return
			}
			sizes = append(sizes, measured...)
		}
		keys = append(keys, found...)
		looked += scanStep
		step[1] = replies[0].Elems[0].Str
		if step[1] == "0" || len(keys) >= q.Most || time.Now().After(end) {
			break
		}
		if q.Sizes {
			time.Sleep(scanRest)
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.Write(appendScanned(step[1], looked, keys, sizes))
}

// measure returns the size of each key: an integer, null if the key is gone, or an error.
func (v *session) measure(ctx context.Context, host string, db int, keys []resp.Value) ([]resp.Value, error) {
	commands := make([]command, len(keys))
	for i, key := range keys {
		commands[i] = command{"MEMORY", "USAGE", key.Str, "SAMPLES", strconv.Itoa(samplesMost)}
	}
	return v.run(ctx, host, db, commands)
}

func appendScanned(cursor string, looked int, keys, sizes []resp.Value) []byte {
	dst := appendString([]byte(`{"cursor":`), cursor)
	dst = strconv.AppendInt(append(dst, `,"looked":`...), int64(looked), 10)
	dst = appendReplies(append(dst, `,"keys":`...), keys)
	return append(appendReplies(append(dst, `,"sizes":`...), sizes), '}')
}
