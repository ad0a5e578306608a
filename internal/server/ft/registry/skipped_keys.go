package registry

import (
	"encoding/binary"
	"iter"
	"slices"
	"strings"

	"vermilion/internal/base/crash"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
)

// An index created with SKIPINITIALSCAN contains only the keys that have been written since. The keys themselves do not
// tell which those are, so an RDB file lists the members of such an index. While the commands of an AOF are loaded, the
// keys that they write are added to the list. The rebuild that follows the load indexes only the listed keys. Without a
// list, as in a file from another server, it indexes all keys.
//
// The list is saved in chunks. Each has membersHeader, the name of the index, and any number of keys. The name and the
// keys are prefixed with their lengths.

// membersHeader is the chunkHeader of a field that no index has, which tells these chunks from the others.
const membersHeader = "\x00\xFFkeys\x00"

// membersChunkSize is the size in bytes at which a chunk of members is full.
const membersChunkSize = 1 << 20

// keySet is a set of key names.
type keySet map[string]bool

// skipsKeys reports whether the index ignores the keys that have not been written since its creation.
func (ix *Index) skipsKeys() bool { return ix.skipsInitialScan && !ix.indexedSkippedKeys }

// SkipsKeys reports whether any index does so. The caller must hold the gate.
func (r *Registry) SkipsKeys() bool { return slices.ContainsFunc(r.indexes, (*Index).skipsKeys) }

// indexedKeys returns the keys of the documents in a snapshot.
func indexedKeys(snapshot *index.Snapshot) (iter.Seq[[]byte], error) {
	all := &query.All{Attributes: query.Attributes{Weight: 1, Slop: -1}}
	found, err := exec.Search(snapshot.Index, all, &exec.Options{Snapshot: snapshot, Unscored: true})
	return func(yield func([]byte) bool) {
		for hit := found.Matches.Next(); hit != nil && yield(hit.Key); hit = found.Matches.Next() {
		}
	}, err
}

// saveMembers returns the chunks that list the present members of an index, if it skips keys. The caller must hold the
// gate exclusively, but may iterate later without the gate, or not at all.
func (r *Registry) saveMembers(ix *Index) iter.Seq[[]byte] {
	g := ix.Newest()
	if !ix.skipsKeys() || g.Failed() || r.engine.Conditions.Any(engine.IsLoading) {
		return slices.Values([][]byte(nil))
	}
	g.Retain()
	snapshot, pending := g.Core.Snapshot(nil), g.members
	result := make(chan [][]byte, 1)
	go func() {
		defer crash.Guard()
		defer g.Release()
		defer snapshot.Release()
		result <- encodeMembers(ix.Name, snapshot, pending)
	}()
	return func(yield func([]byte) bool) { slices.Values(<-result)(yield) }
}

// encodeMembers returns at least one chunk with the keys in a snapshot and the pending keys, which a rebuild may not
// have reached yet. It returns nil if the snapshot cannot be read.
func encodeMembers(name string, snapshot *index.Snapshot, pending keySet) (chunks [][]byte) {
	keys, err := indexedKeys(snapshot)
	if err != nil {
		return nil
	}
	header := appendName([]byte(membersHeader), []byte(name))
	chunk := slices.Clone(header)
	add := func(key []byte) {
		if len(chunk) >= membersChunkSize {
			chunks = append(chunks, chunk)
			chunk = slices.Clone(header)
		}
		chunk = appendName(chunk, key)
	}
	for key := range keys {
		if !pending[string(key)] {
			add(key)
		}
	}
	for key := range pending {
		add([]byte(key))
	}
	return append(chunks, chunk)
}

func appendName(dst, name []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(name))), name...)
}

// cutName is the inverse of appendName. ok is false if text does not begin with a name.
func cutName(text string) (name, rest string, ok bool) {
	size, n := binary.Uvarint([]byte(text[:min(len(text), binary.MaxVarintLen64)]))
	if n <= 0 || size > uint64(len(text)-n) {
		return "", "", false
	}
	return text[n : n+int(size)], text[n+int(size):], true
}

// isMembersChunk reports whether a chunk of an RDB file lists members of an index.
func isMembersChunk(chunk string) bool { return strings.HasPrefix(chunk, membersHeader) }

// loadMembers adds the keys in a chunk to the members of their index. The caller must hold the gate exclusively.
func (r *Registry) loadMembers(chunk string) {
	name, rest, ok := cutName(chunk[len(membersHeader):])
	ix := r.byName[name]
	if !ok || ix == nil || !ix.skipsKeys() {
		return
	}
	if ix.loadedMembers == nil {
		ix.loadedMembers = keySet{}
	}
	for key, rest, ok := cutName(rest); ok; key, rest, ok = cutName(rest) {
		ix.loadedMembers[key] = true
	}
}

// hasSkipped reports whether the index ignores an existing key because of SKIPINITIALSCAN.
func (ix *Index) hasSkipped(key []byte) bool {
	g := ix.Newest()
	if !ix.skipsKeys() || ix.loadedMembers[string(key)] || g.members[string(key)] {
		return false
	}
	return g.Failed() || g.Core.ID(key) == 0
}
