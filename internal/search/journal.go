package search

import (
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/prefetch"
)

// A segment that is not packed yet has no lists: to add to the lists of all words of a document would miss the cache
// several times for each word. It has a journal, into which the words and tags of documents are written as they come,
// a token for each. A token is the number of the one before it with the same spelling, or 0 for a new spelling:
//
//	number     1    2      3    4    5    6    7
//	spelling   red  foxes  old  fox  red  fox  red         newest of red: 7
//	token      0    0      0    0    1    4    5
//	runs       document 0  document 1     document 2
//
// The names by which a spelling is found, such as foxes and +fox, are worked out once in a segment. A search follows
// the links for the names that it wants, and leaves the lists for the next search, which adds only what is new. Packing
// makes all lists at once (invert.go).

// journal is what the documents of a segment have, in the order in which they came.
type journal struct {
	// These are guarded by the index's lock, until the segment is full.
	tokens    tokens
	wordings  []wording
	byWording map[wording]uint32
	spellings []spelling
	byDigest  numbering           // of spellings
	others    map[uint32][]uint32 // by spelling: the names of its synonyms and of its sound
	lastUses  []useRef            // by name
	byName    numbering
	uses      []use
	places    int // of all names together

	mu        sync.Mutex           // of what follows; searches take it, without the index's lock
	read      map[uint32]*readList // by name
	marks     marks                // of these lists
	readBytes atomic.Int64
}

// spelling is a word or a tag as documents have it, with a wording.
type spelling struct {
	digest     [2]uint32 // the lower part, in halves that need no padding; byDigest has the upper one
	wording    uint32
	newest     uint32 // the number of its last token
	tokens     uint32 // how many it has
	name, stem uint32 // of the segment; stem may be noName
}

const noName = ^uint32(0)

func halvesOf(n uint64) [2]uint32 { return [2]uint32{uint32(n), uint32(n >> 32)} }

// use says that a spelling has a name which others had before.
type use struct {
	spelling uint32
	before   useRef
}

// useRef is the number of a use; or with firstUse that of the first spelling with a name, which is mostly the only one.
type useRef uint32

const firstUse useRef = 1 << 31

const mostPrefetched = 64 // cache lines at a time

// addPassage writes a passage of a draft into the journal, and notes in the draft how often its names are there.
func (s *segment) addPassage(doc uint16, d *draft, passage int) {
	j, p := s.journal, &d.passages[passage]
	how := j.numberOf(p.wording)
	for words := range slices.Chunk(d.wordsOf(passage), mostPrefetched) {
		s.findSpellings(d, words, how)
		j.count(&d.freqs, words, &p.wording)
	}
	for _, m := range d.metOf(passage) {
		of := &j.spellings[d.words[m.word].spelling]
		of.newest = j.tokens.add(of.newest, doc, m.place)
		of.tokens++
	}
}

// numberOf returns the number of a wording, which may be new.
func (j *journal) numberOf(w wording) uint32 {
	n, ok := j.byWording[w]
	if !ok {
		if j.byWording == nil {
			j.byWording = map[wording]uint32{}
		}
		n, j.wordings = uint32(len(j.wordings)), append(j.wordings, w)
		j.byWording[w] = n
	}
	return n
}

// findSpellings gives words of a draft their spellings, which may be new. Each step is taken for all words before the
// next one, so that their waits for memory overlap.
func (s *segment) findSpellings(d *draft, words []word, how uint32) {
	j := s.journal
	j.byDigest.makeRoom(len(words))
	j.byName.makeRoom(1)
	var room [2 * mostPrefetched]unsafe.Pointer
	wanted, wording := room[:0], &j.wordings[how]
	for i := range words {
		wanted = append(wanted, j.byDigest.address(words[i].digest.hash(how)))
	}
	prefetch.Lines(wanted)
	wanted = wanted[:0]
	for i := range words {
		w := &words[i]
		if at := j.byDigest.slot(w.digest.hash(how), func(uint32) bool { return true }); at.number != 0 {
			wanted = append(wanted, unsafe.Pointer(&j.spellings[at.number-1]))
			continue
		}
		wanted = append(wanted, j.byName.address(w.digest.hash(uint32(wording.kind))))
		if wording.kind == ofWords {
			wording.stemmer.Prefetch(w.digest.low)
		}
	}
	prefetch.Lines(wanted)
	for i := range words {
		w := &words[i]
		at := j.byDigest.slot(w.digest.hash(how), func(n uint32) bool {
			return j.spellings[n].digest == halvesOf(w.digest.low) && j.spellings[n].wording == how
		})
		if at.number == 0 {
			j.byDigest.fill(at, w.digest.hash(how), len(j.spellings))
			s.addSpelling(d, w, how)
		}
		w.spelling = at.number - 1
	}
}

// addSpelling adds a new spelling, with all names by which it is found.
func (s *segment) addSpelling(d *draft, w *word, how uint32) {
	j := s.journal
	n, wording := uint32(len(j.spellings)), &j.wordings[how]
	name := s.useName(n, wording.kind, w.text, w.digest)
	j.spellings = append(j.spellings, spelling{digest: halvesOf(w.digest.low), wording: how, name: name, stem: noName})
	if wording.kind != ofWords {
		return
	}
	d.eachForm(w, wording, func(form []byte) {
		name := s.useName(n, ofWords, form, digestOf(form))
		if form[0] == '+' {
			j.spellings[n].stem = name
			return
		}
		if j.others == nil {
			j.others = map[uint32][]uint32{}
		}
		j.others[n] = append(j.others[n], name)
	})
}

// useName notes that a spelling has a name, which may be new, and returns the name's number.
func (s *segment) useName(spelling uint32, kind int, text []byte, of digest) uint32 {
	j := s.journal
	j.byName.makeRoom(1)
	at := j.byName.slot(of.hash(uint32(kind)), func(n uint32) bool { return s.names.is(int(n), kind, text) })
	if at.number != 0 {
		last := &j.lastUses[at.number-1]
		j.uses = append(j.uses, use{spelling, *last})
		*last = useRef(len(j.uses) - 1)
		return at.number - 1
	}
	j.byName.fill(at, of.hash(uint32(kind)), s.names.len())
	j.lastUses = append(j.lastUses, firstUse|useRef(spelling))
	s.names.add(kind, text)
	if kind == ofWords && len(text) > 0 {
		s.words++
	}
	return at.number - 1
}

// find returns the number of a name among those that a view of the segment has, or -1. It needs the index's lock.
func (j *journal) find(seen *names, name []byte) int {
	if j.byName.len == 0 {
		return -1
	}
	kind, text := kindOf(name), name[kindBytes:]
	is := func(n uint32) bool { return int(n) < seen.len() && seen.is(int(n), kind, text) }
	return int(j.byName.slot(digestOf(text).hash(uint32(kind)), is).number) - 1
}

// count counts the places of the names of some words. Those of texts are added to a document's frequencies.
func (j *journal) count(freqs *frequencies, words []word, how *wording) {
	if how.kind != ofWords {
		for i := range words {
			j.places += int(words[i].times)
		}
		return
	}
	own, stem := how.field.own.weight, how.field.stem.weight
	freqs.makeRoom(8 * len(words)) // more than is needed, so that few names meet in a slot
	for i := range words {
		times, of, names := words[i].times, &j.spellings[words[i].spelling], 1
		freqs.add(of.name, times*own)
		if of.stem != noName {
			freqs.add(of.stem, times*stem)
			names++
		}
		if j.others != nil {
			others := j.others[words[i].spelling]
			freqs.makeRoom(len(others) + 2*len(words))
			for _, name := range others {
				freqs.add(name, times*own)
			}
			names += len(others)
		}
		j.places += names * int(times)
	}
}

// placesByName returns how many places each name has in all documents.
func (j *journal) placesByName() []uint32 {
	places := make([]uint32, len(j.lastUses))
	for n := range j.spellings {
		of := &j.spellings[n]
		places[of.name] += of.tokens
		if of.stem != noName {
			places[of.stem] += of.tokens
		}
	}
	for n, names := range j.others {
		for _, name := range names {
			places[name] += j.spellings[n].tokens
		}
	}
	return places
}

// markOf is that of a document which has a name once, by a spelling.
func (j *journal) markOf(of *spelling, name uint32) uint16 {
	switch field := j.wordings[of.wording].field; {
	case field == nil:
		return 0
	case name == of.stem:
		return field.stem.mark
	default:
		return field.own.mark
	}
}

// readList is a list that was made of the journal.
type readList struct {
	listWriter
	upTo uint32 // the number of its last token
	had  int    // occurrences
}

// trail is where the tokens of a name are at one moment.
type trail struct {
	tokens
	name   uint32
	places int
	newest []trailEnd // of each spelling with that name
}

type trailEnd struct {
	token uint32
	mark  uint16
}

// trail needs the index's lock. It keeps the memory that t has.
func (j *journal) trail(t *trail, name int) {
	t.tokens, t.name, t.places, t.newest = j.tokens, uint32(name), 0, t.newest[:0]
	add := func(spelling uint32) {
		of := &j.spellings[spelling]
		t.newest, t.places = append(t.newest, trailEnd{of.newest, j.markOf(of, t.name)}), t.places+int(of.tokens)
	}
	u := j.lastUses[name]
	for ; u&firstUse == 0; u = j.uses[u].before {
		add(j.uses[u].spelling)
	}
	add(uint32(u &^ firstUse))
}

// unread is how many tokens list will have to read, or to wait for.
func (j *journal) unread(t *trail) int {
	if !j.mu.TryLock() {
		return t.len()
	}
	defer j.mu.Unlock()
	if l := j.read[t.name]; l != nil {
		return max(0, t.places-l.had)
	}
	return t.places
}

// list returns the list of a trail, and the marks that it may have. It may have documents that came later. hasMarks:
// the name is that of a word.
func (j *journal) list(t *trail, how *marking, hasMarks bool) (list, []mark) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.read == nil {
		j.read, j.marks.known = map[uint32]*readList{}, how.singles
	}
	l := j.read[t.name]
	if l == nil {
		l = &readList{}
		j.read[t.name] = l
		j.readBytes.Add(readListBytes)
	}
	if t.places > l.had {
		before := l.bytes()
		l.add(t.behind(&l.upTo, t.places-l.had), hasMarks, how, &j.marks)
		l.had = t.places
		j.readBytes.Add(l.bytes() - before)
	}
	one := list{docs: l.docs, places: l.places}
	if hasMarks {
		one.marks = new(wide(l.marks))
	}
	return one, j.marks.known
}

const readListBytes = 120 // of an empty one, with its place in the map

// behind returns the n occurrences that the trail has behind a token, in order, and moves upTo to the last one.
func (t *trail) behind(upTo *uint32, n int) []occurrence {
	all := make([]occurrence, 0, n)
	for _, end := range t.newest {
		for i := end.token; i > *upTo; i = t.before(i) {
			all = append(all, occurrence{place: i, mark: end.mark}) // the token stands for its place at first
		}
	}
	slices.Reverse(all)
	if len(t.newest) > 1 {
		slices.SortFunc(all, func(a, b occurrence) int { return int(a.place) - int(b.place) })
	}
	at := 0
	for i := range all {
		o := &all[i]
		*upTo, at = o.place, t.runOf(o.place, at)
		o.doc, o.place = t.runs[at].doc, t.runs[at].placeOf(o.place)
	}
	return all
}

// makeRoom gives an empty journal room for a little more than another one has.
func (j *journal) makeRoom(as *journal) {
	j.spellings = make([]spelling, 0, ample(len(as.spellings)))
	j.lastUses = make([]useRef, 0, ample(len(as.lastUses)))
	j.uses, j.tokens.runs = make([]use, 0, ample(len(as.uses))), make([]run, 0, ample(len(as.tokens.runs)))
	j.byDigest.makeRoom(cap(j.spellings))
	j.byName.makeRoom(cap(j.lastUses))
}

func ample(n int) int { return n + n/16 }

// bytes is the journal's memory without that of its tokens.
func (j *journal) bytes() int64 {
	return bytesOf(j.spellings) + bytesOf(j.byDigest.slots) + bytesOf(j.lastUses) + bytesOf(j.byName.slots) +
		bytesOf(j.uses) + j.readBytes.Load()
}
