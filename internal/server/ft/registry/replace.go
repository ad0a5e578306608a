package registry

import (
	"bytes"
	"slices"

	"vermilion/internal/command"
	"vermilion/internal/search/index"
	"vermilion/internal/search/schema"
)

// FT.CREATE index REPLACE ... gives a name to another index. The new one is filled as another edition beside the old
// one, which answers all queries until then. Files and replicas get the definition of the new one at once: a server
// that starts has nothing else to answer with.

// In a cluster each node fills its own, and that waits until all nodes have filled theirs, also the replicas, any of
// which may become a master. Each node finds that out by itself (turnOver), soon after the last one is done. In the
// moment in which some have turned over and others have not, their definitions differ, and searches wait until it has
// passed, as they do whenever definitions differ: no answer mixes both indexes.

const errReplaceSkipScan = "SEARCH_PARSE_ARGS REPLACE needs the keys that are there: SKIPINITIALSCAN would leave the " +
	"index empty"

// isReplace says whether a command FT.CREATE has the word REPLACE behind the name of the index.
func isReplace(argv [][]byte) bool { return command.EqualFold(argv[2], "replace") }

// cutReplace takes that word out of the command.
func cutReplace(argv [][]byte) (_ [][]byte, replace bool) {
	if !isReplace(argv) {
		return argv, false
	}
	return slices.Concat(argv[:2], argv[3:]), true
}

// replace has an index become another one as soon as that is filled. definition is the FT.CREATE of the new one.
func (r *Registry) replace(ix *Index, definition [][]byte, sch *schema.Schema) error {
	r.touchName(ix.Name) // even if nothing changes here: another node may have to rebuild the index
	if ix.hasDefinition(definition) {
		return nil
	}
	g, err := ix.newGeneration(sch)
	if err != nil {
		return err
	}
	g.replacement = true
	ix.skipsInitialScan, ix.indexedSkippedKeys = false, false
	if ix.previous == nil {
		ix.previous = ix.definition
	}
	ix.definition = [][][]byte{definition}
	ix.measureCommands()
	ix.lastUse.Store(r.Space.Now().UnixMilli()) // the new definition may be the first temporary one
	r.expiry.schedule(sch)
	r.addGeneration(ix, g)
	return nil
}

// hasDefinition says whether an index is what an FT.CREATE asks for, or will be when it is filled. So a program may
// begin with that command each time without having the server do the work again.
func (ix *Index) hasDefinition(definition [][]byte) bool {
	g := ix.Newest()
	return len(ix.definition) == 1 && slices.EqualFunc(ix.definition[0], definition, bytes.Equal) &&
		g.Schema.Synonyms.Len() == 0 && g.partialProgress == 0 && !g.Failed()
}

// addGeneration has an edition take the place of those that an index has, when it is filled. The gate must be closed.
func (r *Registry) addGeneration(ix *Index, g *Generation) {
	// nobody needs the one between
	if last := ix.Newest(); len(ix.generations) > 1 && last.replacement == g.replacement {
		last.retire()
		ix.generations = ix.generations[:len(ix.generations)-1]
	}
	ix.generations = append(ix.generations, g)
	r.prefixes.update(ix)
	r.startBackfill(map[*Generation]*Index{g: ix})
}

// NewestVisible is the newest edition that queries may see.
func (ix *Index) NewestVisible() *Generation {
	at := len(ix.generations) - 1
	for ix.generations[at].replacement {
		at--
	}
	return ix.generations[at]
}

// PendingCutover is the edition that only waits for other nodes to replace others, or nil.
func (ix *Index) PendingCutover() *Generation {
	if g := ix.Newest(); g.replacement && g.backfill == nil && !g.abandoned && !g.Failed() {
		return g
	}
	return nil
}

// abandon gives back the memory of an edition that was to replace others, for which there was no room. It remains, and
// tells so. The gate must be closed.
func (g *Generation) abandon() {
	g.Core.Close()
	g.Core, g.abandoned = index.New(g.Schema), true
}

// isUnused says whether no search uses an edition any more whose place another one has taken.
func (g *Generation) isUnused() bool { return g.refs.Load() == 1 }

// releaseRetired gives back the memory of such editions. The gate must be closed.
func (r *Registry) releaseRetired() {
	for _, ix := range r.indexes {
		if len(ix.retired) == 0 {
			continue
		}
		ix.retired = slices.DeleteFunc(ix.retired, func(g *Generation) bool {
			unused := g.isUnused()
			if unused {
				g.retire()
			}
			return unused
		})
		r.prefixes.update(ix)
	}
}
