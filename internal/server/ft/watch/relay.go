package watch

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/listen"
	"vermilion/internal/server/scatter"
)

// relay has the clients of a watch hear of the documents of all masters of a cluster. This node is for that a client of
// each of them, itself included:
//
//	client ── FT.WATCH ──> node ──┬── FT.WATCH ──> master ── the keys that match there, then each change ──┐
//	       <── what is new ───┐   └── FT.WATCH ──> master ─────────────────────────────────────────────────┤
//	                          └── is it new for all of them together? <────────────────────────────────────┘
//
// It remembers which keys match on each master. So clients hear nothing when a document only moves to another master,
// or a replica takes over; and when a connection was lost, they hear afterwards what has changed meanwhile.
type relay struct {
	manager *Manager
	watch   *watch
	command []byte             // FT.WATCH for the masters
	keys    map[string]*keySet // that match, by the ID of the master; of watch.mu

	ctx    context.Context
	cancel context.CancelFunc      // called when nobody hears the watch any more, or it is over
	links  map[string]*listen.Link // to the masters that tell, by their IDs; of one goroutine
	lost   chan *listen.Link       // has those that have ended
}

// newRelay makes the relay of a watch that a client has asked for by some arguments.
func (m *Manager) newRelay(w *watch, argv [][]byte) *relay {
	dialect := [][]byte{[]byte("DIALECT"), strconv.AppendInt(nil, int64(w.Dialect), 10)}
	r := &relay{
		manager: m, watch: w, command: resp.AppendCommandArgs(nil, slices.Concat(argv, dialect)),
		keys: map[string]*keySet{}, links: map[string]*listen.Link{}, lost: make(chan *listen.Link),
	}
	r.ctx, r.cancel = context.WithCancel(m.peers.Context())
	return r
}

// start has all masters tell, and goes on to see to it.
func (r *relay) start() error {
	err := r.connect()
	if err == nil {
		go crash.Guarded(r.run)()
	}
	return err
}

// relayCheckPeriod is how often a relay looks whether the masters are still the same.
const relayCheckPeriod = time.Second

func (r *relay) run() {
	for {
		select {
		case <-r.ctx.Done():
			return
		case lost := <-r.lost:
			maps.DeleteFunc(r.links, func(_ string, l *listen.Link) bool { return l == lost })
		case <-time.After(relayCheckPeriod):
		}
		if err := r.connect(); err != nil {
			r.manager.Log.Debugf("Search: watch %s does not hear all masters: %v", r.watch.name, err)
		}
	}
}

// connect has those masters tell that don't yet. Only when all do it forgets what those have told that are none any
// more: who has taken over has the same documents.
func (r *relay) connect() error {
	all, err := r.manager.peers.Masters()
	if err != nil {
		return err
	}
	for i := range all {
		if r.links[all[i].ID] == nil {
			err = errors.Join(err, r.subscribe(&all[i]))
		}
	}
	if err != nil {
		return err
	}
	isMaster := func(id string) bool {
		return slices.ContainsFunc(all, func(m scatter.Node) bool { return m.ID == id })
	}
	for id, l := range r.links {
		if !isMaster(id) {
			l.Close()
		}
	}
	r.watch.mu.Lock()
	defer r.watch.mu.Unlock()
	for id := range r.keys {
		if !isMaster(id) {
			r.replaceKeys(id, nil)
			delete(r.keys, id)
		}
	}
	return nil
}

// subscribe has a master tell.
func (r *relay) subscribe(m *scatter.Node) error {
	l, err := r.manager.peers.Dial(r.ctx, m)
	if err != nil {
		return err
	}
	reply, err := l.Ask(r.command)
	if err == nil && len(reply.Elems) == 0 { // the name of the watch comes first
		err = errors.New("ERR The node " + m.ID + " of the cluster does not tell of its documents: " + reply.String())
	}
	if err != nil {
		l.Close()
		return err
	}
	matching := map[string]bool{}
	for _, key := range reply.Elems[1:] {
		matching[key.Str] = true
	}
	r.watch.mu.Lock()
	defer r.watch.mu.Unlock()
	if r.keys[m.ID] == nil {
		r.keys[m.ID] = new(keySet)
	}
	r.replaceKeys(m.ID, matching)
	r.links[m.ID] = l
	go r.receive(m.ID, l)
	return nil
}

// receive hears what a master tells, until the connection ends or the master has nothing more to tell.
func (r *relay) receive(id string, l *listen.Link) {
	defer crash.Guard()
	defer l.Close()
	for {
		v, err := l.Receive()
		if err == nil && len(v.Elems) == 3 && v.Elems[0].Str == "unwatch" && v.Elems[2].Str == errTooCostly {
			r.manager.endCostly(r.watch)
			r.cancel()
		}
		if err != nil || len(v.Elems) != 3 || v.Elems[0].Str == "unwatch" {
			break
		}
		r.watch.mu.Lock()
		r.update(id, v.Elems[2].Str, v.Elems[0].Str == "match")
		r.watch.mu.Unlock()
	}
	select {
	case r.lost <- l:
	case <-r.ctx.Done():
	}
}

// replaceKeys notes all keys that match on a master. watch.mu must be locked.
func (r *relay) replaceKeys(id string, matching map[string]bool) {
	for key := range r.keys[id].names {
		if !matching[key] {
			r.update(id, key, false)
		}
	}
	for key := range matching {
		r.update(id, key, true)
	}
}

// update notes whether a key matches on a master, and tells clients if that is new. watch.mu must be locked.
func (r *relay) update(id, key string, matches bool) {
	if nodeKeys := r.keys[id]; nodeKeys == nil || !nodeKeys.set(key, matches) { // nil: it is no master any more
		return
	}
	for _, keys := range r.keys { // it may be on its way to another master
		_, found := keys.names[key]
		matches = matches || found
	}
	if event, changed := r.watch.updateLocked(key, matches); changed {
		r.manager.broker.Tell(nil, r.watch.name, event, []byte(key))
	}
}
