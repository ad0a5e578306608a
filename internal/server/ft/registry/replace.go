package registry

import (
	"bytes"
	"slices"

	"vermilion/internal/command"
	"vermilion/internal/search"
	"vermilion/internal/search/schema"
)

// FT.CREATE index REPLACE ... gives a name to another index. The new one is filled as another edition beside the old
// one, which answers all queries until then. Files and replicas get the definition of the new one at once: a server
// that starts has nothing else to answer with.

// In a cluster each node fills its own, and that waits until all nodes have filled theirs, also the replicas, any of
// which may become a master. Each node finds that out by itself (turnOver), soon after the last one is done. In the
// moment in which some have turned over and others have not, their definitions differ, and searches wait until it has
// passed, as they do whenever definitions differ: no answer mixes both indexes.

const errReplaceEmpty = "SEARCH_PARSE_ARGS REPLACE needs the keys that are there: SKIPINITIALSCAN would leave the " +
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
	if ix.isAs(definition) {
		return nil
	}
	g, err := ix.newGeneration(sch)
	if err != nil {
		return err
	}
	g.replaces = true
	ix.skipsKeys, ix.hasSkipped = false, false
	if ix.before == nil {
		ix.before = ix.definition
	}
	ix.definition = [][][]byte{definition}
	ix.measureCommands()
	ix.lastUse.Store(r.Space.Now().UnixMilli()) // the new definition may be the first temporary one
	r.expiry.schedule(sch)
	r.follow(ix, g)
	return nil
}

// isAs says whether an index is what an FT.CREATE asks for, or will be when it is filled. So a program may begin with
// that command each time without having the server do the work again.
func (ix *Index) isAs(definition [][]byte) bool {
	g := ix.Newest()
	return len(ix.definition) == 1 && slices.EqualFunc(ix.definition[0], definition, bytes.Equal) &&
		g.Schema.Synonyms.Len() == 0 && g.partly == 0 && !g.Failed()
}

// follow has an edition take the place of those that an index has, when it is filled. The gate must be closed.
func (r *Registry) follow(ix *Index, g *Generation) {
	if last := ix.Newest(); len(ix.editions) > 1 && last.replaces == g.replaces { // nobody needs the one between
		last.leave()
		ix.editions = ix.editions[:len(ix.editions)-1]
	}
	ix.editions = append(ix.editions, g)
	r.prefixes.route(ix)
	r.fill(map[*Generation]*Index{g: ix})
}

// NewestVisible is the newest edition that queries may see.
func (ix *Index) NewestVisible() *Generation {
	at := len(ix.editions) - 1
	for ix.editions[at].replaces {
		at--
	}
	return ix.editions[at]
}

// PendingCutover is the edition that only waits for other nodes to replace others, or nil.
func (ix *Index) PendingCutover() *Generation {
	if g := ix.Newest(); g.replaces && g.scan == nil && !g.stopped && !g.Failed() {
		return g
	}
	return nil
}

// abandon gives back the memory of an edition that was to replace others, for which there was no room. It remains, and
// tells so. The gate must be closed.
func (g *Generation) abandon() {
	g.Core.Close()
	g.Core, g.stopped = search.New(g.Schema), true
}

// isSpent says whether no search uses an edition any more whose place another one has taken.
func (g *Generation) isSpent() bool { return g.users.Load() == 1 }

// releaseFormer gives back the memory of such editions. The gate must be closed.
func (r *Registry) releaseFormer() {
	for _, ix := range r.indexes {
		if len(ix.former) == 0 {
			continue
		}
		ix.former = slices.DeleteFunc(ix.former, func(g *Generation) bool {
			spent := g.isSpent()
			if spent {
				g.leave()
			}
			return spent
		})
		r.prefixes.route(ix)
	}
}
