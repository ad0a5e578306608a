package search

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/prefetch"
)

// A segment that is not packed yet has no lists: to add to the lists of all words of a document would miss the cache
// several times for each word. It has a journal, into which the words and tags of documents are written as they come,
// a token for each. A token names a spelling, and the token before it with the same one:
//
//	number     1    2      3    4    5    6    7
//	spelling   red  foxes  old  fox  red  fox  red         newest of red: 7
//	before     0    0      0    0    1    4    5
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
	tallies   []tally             // by name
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
	digest     uint64 // the lower part; byDigest has the upper one
	wording    uint32
	newest     uint32 // the number of its last token
	name, stem uint32 // of the segment; stem may be noName
}

const noName = ^uint32(0)

// tally is what the journal knows of a name.
type tally struct {
	doc    uint32 // the last document with it, plus 1
	freq   uint32 // there
	use    uint32 // its last one, plus 1
	places uint32 // in all documents
}

// use says that a spelling has a name.
type use struct {
	spelling uint32
	before   uint32 // the use before with that name, plus 1; or 0
}

// token is a spelling in a document.
type token struct {
	spelling uint32
	before   uint32 // the number of the last token with that spelling, or 0
}

// run is tokens of a document whose places follow each other.
type run struct {
	first uint32 // token
	place uint32 // of that
	doc   uint16
}

// tokens only grow, so whoever has a copy sees what was there when it was made. Number 0 is an empty one.
type tokens struct {
	full [][]token // of blockTokens each
	last []token
	runs []run
}

const blockTokens = 1 << 12

func (t *tokens) len() int { return len(t.full)*blockTokens + len(t.last) }

func (t *tokens) at(i uint32) *token {
	if block := int(i / blockTokens); block < len(t.full) {
		return &t.full[block][i%blockTokens]
	}
	return &t.last[i%blockTokens]
}

// add adds a token in a place of a document, and returns its number. Tags have place 0.
func (t *tokens) add(one token, doc uint16, place uint32) uint32 {
	switch len(t.last) {
	case 0:
		t.last = make([]token, 1, leastSlots)
	case blockTokens:
		t.full, t.last = append(t.full, t.last), make([]token, 0, blockTokens)
	}
	n := uint32(t.len())
	if i := len(t.runs) - 1; i < 0 || t.runs[i].doc != doc || place != 0 && place != t.runs[i].placeOf(n) {
		t.runs = append(t.runs, run{n, place, doc})
	}
	t.last = append(t.last, one)
	return n
}

func (r *run) placeOf(token uint32) uint32 { return r.place + (token - r.first) }

// runOf returns the number of a token's run, which is run number from or one behind it.
func (t *tokens) runOf(token uint32, from int) int {
	step := 1
	for ; from+step < len(t.runs) && t.runs[from+step].first <= token; step *= 2 {
		from += step
	}
	behind := t.runs[from+1 : min(from+step, len(t.runs))]
	return from + sort.Search(len(behind), func(i int) bool { return behind[i].first > token })
}

const mostPrefetched = 64 // cache lines at a time

// addPassage writes a passage of a draft into the journal, and notes in the draft how often its names are there.
func (s *segment) addPassage(doc uint16, d *draft, passage int) {
	j, p := s.journal, &d.passages[passage]
	how := j.numberOf(p.wording)
	for words := range slices.Chunk(d.wordsOf(passage), mostPrefetched) {
		s.findSpellings(d, words, how)
		j.count(doc, d, words, &p.wording)
	}
	for _, m := range d.metOf(passage) {
		n := d.words[m.word].spelling
		of := &j.spellings[n]
		of.newest = j.tokens.add(token{n, of.newest}, doc, m.place)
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
			wording.stemmer.Expect(w.digest.low)
		}
	}
	prefetch.Lines(wanted)
	for i := range words {
		w := &words[i]
		at := j.byDigest.slot(w.digest.hash(how), func(n uint32) bool {
			return j.spellings[n].digest == w.digest.low && j.spellings[n].wording == how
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
	j.spellings = append(j.spellings, spelling{digest: w.digest.low, wording: how, name: name, stem: noName})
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
	if at.number == 0 {
		j.byName.fill(at, of.hash(uint32(kind)), s.names.len())
		j.tallies = append(j.tallies, tally{})
		if s.names.add(kind, text); kind == ofWords && len(text) > 0 {
			s.words++
		}
	}
	t := &j.tallies[at.number-1]
	j.uses = append(j.uses, use{spelling, t.use})
	t.use = uint32(len(j.uses))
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

// count counts the places of the names of some words. Those of texts are records of the draft, which also learns how
// often the most frequent one is there.
func (j *journal) count(doc uint16, d *draft, words []word, how *wording) {
	count := func(name uint32, w *word, weight uint32) {
		t := &j.tallies[name]
		t.places += w.times
		j.places += int(w.times)
		if how.kind != ofWords {
			return
		}
		if t.doc != uint32(doc)+1 {
			t.doc, t.freq = uint32(doc)+1, 0
			d.records++
		}
		t.freq += w.times * weight
		d.most = max(d.most, t.freq)
	}
	var own, stem uint32
	if how.kind == ofWords {
		own, stem = how.field.own.weight, how.field.stem.weight
	}
	for i := range words {
		w := &words[i]
		of := &j.spellings[w.spelling]
		if count(of.name, w, own); of.stem != noName {
			count(of.stem, w, stem)
		}
		if j.others != nil {
			for _, name := range j.others[w.spelling] {
				count(name, w, own)
			}
		}
	}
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
	t.tokens, t.name, t.places, t.newest = j.tokens, uint32(name), int(j.tallies[name].places), t.newest[:0]
	for u := j.tallies[name].use; u != 0; u = j.uses[u-1].before {
		of := &j.spellings[j.uses[u-1].spelling]
		t.newest = append(t.newest, trailEnd{of.newest, j.markOf(of, t.name)})
	}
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
		for i := end.token; i > *upTo; i = t.at(i).before {
			all = append(all, occurrence{place: i, mark: end.mark}) // the token stands for its place at first
		}
	}
	if slices.Reverse(all); len(t.newest) > 1 {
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
	j.spellings, j.tallies = make([]spelling, 0, ample(len(as.spellings))), make([]tally, 0, ample(len(as.tallies)))
	j.uses, j.tokens.runs = make([]use, 0, ample(len(as.uses))), make([]run, 0, ample(len(as.tokens.runs)))
	j.byDigest.makeRoom(cap(j.spellings))
	j.byName.makeRoom(cap(j.tallies))
}

func ample(n int) int { return n + n/16 }

// bytes is the journal's memory without that of its tokens.
func (j *journal) bytes() int64 {
	return bytesOf(j.spellings) + bytesOf(j.byDigest.slots) + bytesOf(j.tallies) + bytesOf(j.byName.slots) +
		bytesOf(j.uses) + j.readBytes.Load()
}

func (t *tokens) bytes() int64 {
	return int64(len(t.full)*blockTokens)*int64(unsafe.Sizeof(token{})) + bytesOf(t.last) + bytesOf(t.runs)
}
