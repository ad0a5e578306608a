package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"vermilion/internal/net/resp"
)

const (
	nodesMax     = 1000            // of one request
	nodePatience = 3 * time.Second // for a node among several: the others are shown without it
)

// each runs the same commands on several nodes at once. That one of them is down is an answer, too.
func (a *api) each(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		DB       int
		Nodes    []string
		Commands [][]any
		Sure     bool
	}
	if !read(w, r, &q) {
		return
	}
	commands, err := parseCommands(q.Commands)
	if err == nil && len(q.Nodes) > nodesMax {
		err = fmt.Errorf("more than %d nodes", nodesMax)
	}
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	if !v.ask(w, commands, q.Sure) {
		return
	}
	answers := make([][]byte, len(q.Nodes))
	var all sync.WaitGroup
	for i, node := range q.Nodes {
		all.Go(func() {
			replies, err := v.runSoon(r.Context(), node, q.DB, commands)
			if err != nil {
				answers[i] = appendTyped(nil, "error", err.Error())
				return
			}
			answers[i] = appendNamed(nil, "replies", replies)
		})
	}
	all.Wait()
	w.Header().Set("Content-Type", "application/json")
	w.Write([]byte(`{"nodes":[`))
	for i, answer := range answers {
		if i > 0 {
			w.Write([]byte{','})
		}
		w.Write(answer)
	}
	w.Write([]byte(`]}`))
}

// runSoon runs commands on a node that may be down. While it lets one request wait, no other is sent to it: views look
// again every few seconds.
func (v *session) runSoon(ctx context.Context, node string, db int, commands []command) ([]resp.Value, error) {
	errLate := fmt.Errorf("%s does not answer", cmp.Or(node, v.server.String()))
	v.mu.Lock()
	late := v.late[node]
	v.mu.Unlock()
	if late {
		return nil, errLate
	}
	ctx, cancel := context.WithTimeoutCause(ctx, nodePatience, errLate)
	var replies []resp.Value
	var err error
	done := make(chan struct{})
	go func() {
		defer cancel()
		if err = v.reach(ctx, node); err == nil {
			replies, err = v.run(ctx, node, db, commands)
		}
		v.mu.Lock()
		delete(v.late, node)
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
		v.late[node] = true
		return nil, errLate
	}
}
