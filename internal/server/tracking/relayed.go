package tracking

import (
	"encoding/json"
	"errors"
	"slices"

	"vermilion/internal/acl"
	"vermilion/internal/server/engine"
)

// A relayed session keeps its mode on the next leader. That one does not know which keys the client has read, and so
// invalidates all.

const stateEntry = "tracking"

// savedMode is a trackingMode as a relay keeps it.
type savedMode struct {
	Redirect                     int64
	Bcast, Optin, Optout, Noloop bool
	Prefixes                     [][]byte
}

func (t *tracker) save(m *trackingMode) {
	if !t.s.IsRelayed() {
		return
	}
	saved := savedMode{Redirect: t.Redirection(), Bcast: m.bcast, Optin: m.optin, Optout: m.optout, Noloop: m.noloop}
	for _, prefix := range m.prefixes {
		saved.Prefixes = append(saved.Prefixes, []byte(prefix))
	}
	text, _ := json.Marshal(saved) // cannot fail
	t.s.SaveState(stateEntry, string(text))
}

// restore implements engine.Restorer.
func (k *Tracking) restore(s *engine.Session, _, value []byte) error {
	var saved savedMode
	if err := json.Unmarshal(value, &saved); err != nil {
		return err
	}
	m := &trackingMode{bcast: saved.Bcast, optin: saved.Optin, optout: saved.Optout, noloop: saved.Noloop}
	for _, prefix := range saved.Prefixes {
		m.prefixes = append(m.prefixes, string(prefix))
	}
	t := k.asTracker(s)
	isHidden := func(prefix string) bool { return !s.User.MaySeePrefix(acl.AnyDatabase, prefix) }
	if m.conflict(t.mode.Load()) != "" || !s.MayRun("client", "tracking", "on") ||
		slices.ContainsFunc(m.prefixes, isHidden) {
		return errors.New("its mode of tracking is not allowed")
	}
	if saved.Redirect != 0 { // it counts as closed until afterResume finds it
		m.redirect = &tracker{id: saved.Redirect, tracking: k}
		m.redirect.closed.Store(true)
	}
	t.start(m)
	// CLIENT CACHING may have preceded the next command. Tracking its keys in vain does no harm.
	t.isResumed, t.caching = true, m.optin
	k.hookTracking()
	return nil
}

// afterResume invalidates all keys for the sessions that have been resumed, or whose redirection target has. The two
// may come over different links, in any order.
func (k *Tracking) afterResume(l *engine.Loop) {
	if k.Clients.Load() == 0 {
		return
	}
	for _, s := range k.engine.ClientsWhere(func(s *engine.Session) bool { return s.Roles.Tracking != nil }) {
		t := k.asTracker(s)
		m := t.mode.Load()
		if m == nil {
			continue
		}
		if m.redirect != nil && m.redirect.closed.Load() {
			target := k.engine.ClientByID(m.redirect.id)
			// A relay can claim any free ID for a session of its own user.
			if target == nil || !target.IsRelayed() || target.User != s.User {
				continue
			}
			m = new(*m)
			m.redirect, t.isResumed = k.asTracker(target), true
			t.broken.Store(false)
			t.mode.Store(m)
		}
		if t.isResumed {
			t.isResumed = false
			k.invalidate(l, t, m, allKeys(s))
		}
	}
}
