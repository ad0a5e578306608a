package console

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"vermilion/internal/net/resp"
)

const (
	maxNodes    = 1000            // per request
	nodeTimeout = 3 * time.Second // a slower node is reported as not responding
)

// each handles /api/each. It runs the same commands on several nodes concurrently. A node that is down gets an error
// entry in the response and does not fail the request.
func (a *api) each(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		DB       int
		Nodes    []string
		Commands []command
		Sure     bool
	}
	if !readJSON(w, r, &q) {
		return
	}
	err := checkSingleReply(q.Commands)
	if err == nil && len(q.Nodes) > maxNodes {
		err = fmt.Errorf("more than %d nodes", maxNodes)
	}
	if writeIfError(w, http.StatusBadRequest, err) || !v.allowWrite(w, q.Commands, q.Sure) {
		return
	}
	results := make([][]byte, len(q.Nodes))
	var all sync.WaitGroup
	for i, node := range q.Nodes {
		all.Go(func() {
			replies, err := v.runOnNode(r.Context(), node, q.DB, q.Commands)
			switch {
			case errors.Is(err, errNotAllowed), errors.Is(err, errUnknownNode):
				results[i] = appendTyped(nil, "refused", err.Error())
			case err != nil:
				results[i] = appendTyped(nil, "error", err.Error())
			default:
				results[i] = appendNamed(nil, "replies", replies)
			}
		})
	}
	all.Wait()
	writeEncoded(w, fmt.Appendf(nil, `{"nodes":[%s]}`, bytes.Join(results, []byte(","))))
}

// runOnNode runs commands on a node that may be down, and waits at most nodeTimeout. The web page polls every few
// seconds, so requests to an unresponsive node would pile up. To prevent that, new requests fail immediately while a
// timed-out request to the node is still pending.
func (v *session) runOnNode(ctx context.Context, node string, db int, commands []command) ([]resp.Value, error) {
	errTimeout := fmt.Errorf("%s is not responding", cmp.Or(node, v.server.String()))
	v.mu.Lock()
	stalled := v.stalled[node]
	v.mu.Unlock()
	if stalled {
		return nil, errTimeout
	}
	ctx, cancel := context.WithTimeoutCause(ctx, nodeTimeout, errTimeout)
	var replies []resp.Value
	var err error
	done := make(chan struct{})
	go func() {
		defer cancel()
		if err = v.checkHost(ctx, node); err == nil {
			replies, err = v.run(ctx, node, db, commands)
		}
		v.mu.Lock()
		delete(v.stalled, node)
		close(done)
		v.mu.Unlock()
	}()
	select {
	case <-done:
		return replies, err
	case <-ctx.Done():
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	select {
	case <-done:
		return replies, err
	default:
		v.stalled[node] = true
		return nil, errTimeout
	}
}
