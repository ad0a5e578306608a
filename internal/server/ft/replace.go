package ft

import (
	"bytes"
	"slices"

	"vermilion/internal/base/crash"
	"vermilion/internal/command"
	"vermilion/internal/search"
	"vermilion/internal/search/catalog"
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
func isReplace(argv [][]byte) bool { return command.Fold(argv[2], "replace") }

// cutReplace takes that word out of the command.
func cutReplace(argv [][]byte) (_ [][]byte, replace bool) {
	if !isReplace(argv) {
		return argv, false
	}
	return slices.Concat(argv[:2], argv[3:]), true
}

// replace has an index become another one as soon as that is filled. definition is the FT.CREATE of the new one.
func (s *Search) replace(ix *index, definition [][]byte, sch *schema.Schema) error {
	s.touchName(ix.name) // even if nothing changes here: another node may have to rebuild the index
	if ix.isAs(definition) {
		return nil
	}
	e, err := ix.newEdition(sch)
	if err != nil {
		return err
	}
	e.replaces = true
	ix.skipsKeys, ix.hasSkipped = false, false
	if ix.before == nil {
		ix.before = ix.definition
	}
	ix.definition = [][][]byte{definition}
	ix.measureCommands()
	ix.lastUse.Store(s.Space.Now().UnixMilli()) // the new definition may be the first temporary one
	s.expiry.schedule(sch)
	s.follow(ix, e)
	return nil
}

// isAs says whether an index is what an FT.CREATE asks for, or will be when it is filled. So a program may begin with
// that command each time without having the server do the work again.
func (ix *index) isAs(definition [][]byte) bool {
	e := ix.newest()
	return len(ix.definition) == 1 && slices.EqualFunc(ix.definition[0], definition, bytes.Equal) &&
		e.schema.Synonyms.Len() == 0 && e.partly == 0 && !e.failed()
}

// follow has an edition take the place of those that an index has, when it is filled. The gate must be closed.
func (s *Search) follow(ix *index, e *edition) {
	if last := ix.newest(); len(ix.editions) > 1 && last.replaces == e.replaces { // nobody needs the one between
		last.leave()
		ix.editions = ix.editions[:len(ix.editions)-1]
	}
	ix.editions = append(ix.editions, e)
	s.prefixes.route(ix)
	s.fill(map[*edition]*index{e: ix})
}

// seen is the newest edition that queries may see.
func (ix *index) seen() *edition {
	at := len(ix.editions) - 1
	for ix.editions[at].replaces {
		at--
	}
	return ix.editions[at]
}

// waiting is the edition that only waits for other nodes to replace others, or nil.
func (ix *index) waiting() *edition {
	if e := ix.newest(); e.replaces && e.scan == nil && !e.stopped && !e.failed() {
		return e
	}
	return nil
}

// turnOverSoon is turnOver beside the caller, which is inside the gate or outside, unless that is being done.
func (s *Search) turnOverSoon() {
	if s.Parts.Cluster == nil || !s.turning.TryLock() {
		return
	}
	go func() {
		defer crash.Guard()
		defer s.turning.Unlock()
		if err := s.turnOver(); err != nil {
			s.Log.Debugf("Search: an index is not replaced yet: %v", err)
		}
	}()
}

// turnOver has indexes that wait for other nodes take the place of older ones, if all nodes have filled theirs.
func (s *Search) turnOver() error {
	waiting := map[*index]*edition{}
	request := []string{"LIST"}
	s.inside(func() {
		for _, ix := range s.indexes {
			if e := ix.waiting(); e != nil {
				waiting[ix], request = e, append(request, ix.name)
			}
		}
	})
	if len(waiting) == 0 {
		return nil
	}
	all, err := s.nodes(true)
	if err != nil {
		return err
	}
	nodes, err := s.catalogs(all, request...)
	if err != nil {
		return err
	}
	w := <-s.readers
	defer func() { s.readers <- w }()
	w.Alone(func() {
		for ix, e := range waiting {
			k := catalog.Key{Name: ix.name}
			ready := !slices.ContainsFunc(nodes, func(n catalog.Node) bool {
				return n.Entries[k].Backfilling || n.Entries[k].Stamp != s.catalog.Get(k)
			})
			if ready {
				s.takeOver(ix, e)
			}
		}
	})
	return nil
}

// abandon gives back the memory of an edition that was to replace others, for which there was no room. It remains, and
// tells so. The gate must be closed.
func (e *edition) abandon() {
	e.core.Close()
	e.core, e.stopped = search.New(e.schema), true
}

// isSpent says whether no search uses an edition any more whose place another one has taken.
func (e *edition) isSpent() bool { return e.users.Load() == 1 }

// releaseFormer gives back the memory of such editions. The gate must be closed.
func (s *Search) releaseFormer() {
	for _, ix := range s.indexes {
		if len(ix.former) == 0 {
			continue
		}
		ix.former = slices.DeleteFunc(ix.former, func(e *edition) bool {
			spent := e.isSpent()
			if spent {
				e.leave()
			}
			return spent
		})
		s.prefixes.route(ix)
	}
}
