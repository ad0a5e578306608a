package groupstate

import (
	"vermilion/internal/persist/rdb"
	"vermilion/internal/server/dataset"
)

// The auxiliary fields of a Raft snapshot.
const (
	itemsField = "raft-state"        // the encoded Items
	cacheField = "raft-script-cache" // the scripts that EVAL has cached, joined
)

// SnapshotFields returns the auxiliary fields that add the state to a Raft snapshot.
func (st *State) SnapshotFields() []rdb.AuxField {
	if len(st.items) == 0 {
		return nil
	}
	var bodies []string
	_, evictable := st.scripts.Lua.Scripts()
	for _, code := range evictable {
		bodies = append(bodies, code.Body)
	}
	return []rdb.AuxField{{Name: itemsField, Value: st.items.Encode()}, {Name: cacheField, Value: join(bodies...)}}
}

// section implements dataset.Section. It loads the state, but saves nothing, because backups and ordinary replicas must
// not get the users. Only Raft snapshots contain SnapshotFields.
type section struct{ state *State }

func (section) Save(*rdb.Info) {}

func (section) AppendCommands(dst []byte) []byte { return dst }

// Clear leaves the server's users and settings in force until the next ones are known.
func (s section) Clear() { s.state.items = Items{} }

func (s section) Load(r dataset.Record) (ok bool, err error) {
	switch {
	case !isField(r):
		return false, nil
	case !s.state.started: // a group is being founded with the snapshot of another one
	case r.Name == itemsField:
		items, err := Decode(r.Value)
		if err != nil {
			return true, err
		}
		s.state.replace(items)
	default:
		bodies, _ := split(r.Value) // a cache may lose its entries
		for _, body := range bodies {
			s.state.cache([]byte(body))
		}
	}
	return true, nil
}

func isField(r dataset.Record) bool { return r.Name == itemsField || r.Name == cacheField }

func (s section) Stage() dataset.Staged { return &stagedSection{live: s} }

// stagedSection implements dataset.Staged.
type stagedSection struct {
	live    section
	records []dataset.Record
}

func (s *stagedSection) Load(r dataset.Record) (ok bool, err error) {
	if r.Name == itemsField {
		_, err = Decode(r.Value)
	}
	if isField(r) {
		s.records = append(s.records, r)
	}
	return isField(r), err
}

func (s *stagedSection) Commit() {
	s.live.Clear()
	for _, r := range s.records {
		_, _ = s.live.Load(r) // stagedSection.Load has checked it
	}
}
