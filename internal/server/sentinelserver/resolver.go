package sentinelserver

import (
	"context"
	"net"
	"sync"
	"time"

	"vermilion/internal/base/crash"
)

// resolver looks names up without holding up the loop: what is known is used while it is looked up again.
type resolver struct {
	silent time.Time // when a first answer was last waited for in vain

	mu    sync.Mutex
	known map[string]*lookup
}

// lookup is what is known of a name.
type lookup struct {
	answered chan struct{} // closed when there was an answer
	ip       string        // "": the name stands for nothing
	at       time.Time     // of the last answer
	busy     bool          // it is being looked up
}

const (
	nameFresh   = time.Second            // how long an answer is not asked for again
	nameTimeout = 500 * time.Millisecond // how long the loop waits for the first answer, once: a longer wait means TILT
	namePause   = 5 * time.Second        // for how long no other one is waited for then
	maxNames    = 10_000                 // only a malicious client names more
)

// Resolve implements sentinel.Env.
func (s *Sentinel) Resolve(host string) (ip string, ok bool) { return s.names.resolve(host) }

func (r *resolver) resolve(host string) (ip string, ok bool) {
	l, isNew := r.begin(host)
	if isNew && time.Since(r.silent) > namePause {
		select {
		case <-l.answered:
		case <-time.After(nameTimeout):
			r.silent = time.Now()
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return l.ip, l.ip != ""
}

// begin has a name looked up if its last answer is not fresh.
func (r *resolver) begin(host string) (l *lookup, isNew bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l = r.known[host]
	isNew = l == nil
	if isNew {
		l = &lookup{answered: make(chan struct{})}
		if r.known == nil || len(r.known) == maxNames {
			r.known = map[string]*lookup{}
		}
		r.known[host] = l
	}
	if !l.busy && time.Since(l.at) > nameFresh {
		l.busy = true
		go r.ask(host, l)
	}
	return l, isNew
}

// ask looks a name up. An address of IPv4 is preferred: that is where servers listen by default. What was known stays
// if there is no answer: in a failover of all moments the name server may be gone, too.
func (r *resolver) ask(host string, l *lookup) {
	defer crash.Guard()
	ctx, stop := context.WithTimeout(context.Background(), 10*time.Second)
	defer stop()
	ip := ""
	for _, network := range []string{"ip4", "ip6"} {
		if ips, err := net.DefaultResolver.LookupNetIP(ctx, network, host); ip == "" && err == nil && len(ips) != 0 {
			ip = ips[0].Unmap().String()
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if l.at.IsZero() {
		close(l.answered)
	}
	if ip != "" {
		l.ip = ip
	}
	l.at, l.busy = time.Now(), false
}
