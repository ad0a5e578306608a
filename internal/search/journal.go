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

// writeBuffer is what the documents of a segment have, in the order in which they came.
type writeBuffer struct {
	// These are guarded by the index's lock, until the segment is full.
	tokens      tokenLog
	settings    []analyzerSettings
	settingsIDs map[analyzerSettings]uint32
	forms       []surfaceForm
	formTable   hashTable           // of spellings
	extraTerms  map[uint32][]uint32 // by spelling: the names of its synonyms and of its sound
	lastUses    []termUseRef        // by name
	termTable   hashTable
	uses        []termUse
	positions   int // of all names together

	mu         sync.Mutex                 // of what follows; searches take it, without the index's lock
	cache      map[uint32]*cachedPostings // by name
	infoTable  InfoTable                  // of these lists
	cacheBytes atomic.Int64
}

// surfaceForm is a word or a tag as documents have it, with a wording.
type surfaceForm struct {
	hashLow    [2]uint32 // the lower part, in halves that need no padding; formTable has the upper one
	settingsID uint32
	lastToken  uint32 // the number of its last token
	count      uint32 // how many it has
	term, stem uint32 // of the segment; stem may be noTerm
}

const noTerm = ^uint32(0)

func splitUint64(n uint64) [2]uint32 { return [2]uint32{uint32(n), uint32(n >> 32)} }

// termUse says that a spelling has a name which others had before.
type termUse struct {
	form uint32
	prev termUseRef
}

// termUseRef is the number of a use; or with firstUse that of the first spelling with a name, which is mostly the only
// one.
type termUseRef uint32

const firstUse termUseRef = 1 << 31

const prefetchBatch = 64 // cache lines at a time

// addField writes a passage of a draft into the journal, and notes in the draft how often its names are there.
func (s *Segment) addField(doc uint16, d *analyzedDoc, field int) {
	b, p := s.buffer, &d.fields[field]
	settingsID := b.internSettings(p.analyzerSettings)
	for tokens := range slices.Chunk(d.tokensOf(field), prefetchBatch) {
		s.resolveForms(d, tokens, settingsID)
		b.countTerms(&d.freqs, tokens, &p.analyzerSettings)
	}
	for _, at := range d.positionsOf(field) {
		form := &b.forms[d.tokens[at.token].form]
		form.lastToken = b.tokens.add(form.lastToken, doc, at.position)
		form.count++
	}
}

// internSettings returns the number of a wording, which may be new.
func (b *writeBuffer) internSettings(w analyzerSettings) uint32 {
	n, ok := b.settingsIDs[w]
	if !ok {
		if b.settingsIDs == nil {
			b.settingsIDs = map[analyzerSettings]uint32{}
		}
		n, b.settings = uint32(len(b.settings)), append(b.settings, w)
		b.settingsIDs[w] = n
	}
	return n
}

// resolveForms gives words of a draft their spellings, which may be new. Each step is taken for all words before the
// next one, so that their waits for memory overlap.
func (s *Segment) resolveForms(d *analyzedDoc, tokens []token, settingsID uint32) {
	b := s.buffer
	b.formTable.reserve(len(tokens))
	b.termTable.reserve(1)
	var buf [2 * prefetchBatch]unsafe.Pointer
	lines, settings := buf[:0], &b.settings[settingsID]
	for i := range tokens {
		lines = append(lines, b.formTable.address(tokens[i].hash.tableHash(settingsID)))
	}
	prefetch.Lines(lines)
	lines = lines[:0]
	for i := range tokens {
		w := &tokens[i]
		if slot := b.formTable.lookup(w.hash.tableHash(settingsID), func(uint32) bool { return true }); slot.id != 0 {
			lines = append(lines, unsafe.Pointer(&b.forms[slot.id-1]))
			continue
		}
		lines = append(lines, b.termTable.address(w.hash.tableHash(uint32(settings.kind))))
		if settings.kind == KindText {
			settings.stemmer.Prefetch(w.hash.low)
		}
	}
	prefetch.Lines(lines)
	for i := range tokens {
		w := &tokens[i]
		slot := b.formTable.lookup(w.hash.tableHash(settingsID), func(n uint32) bool {
			return b.forms[n].hashLow == splitUint64(w.hash.low) && b.forms[n].settingsID == settingsID
		})
		if slot.id == 0 {
			b.formTable.insert(slot, w.hash.tableHash(settingsID), len(b.forms))
			s.addForm(d, w, settingsID)
		}
		w.form = slot.id - 1
	}
}

// addForm adds a new spelling, with all names by which it is found.
func (s *Segment) addForm(d *analyzedDoc, w *token, settingsID uint32) {
	b := s.buffer
	n, settings := uint32(len(b.forms)), &b.settings[settingsID]
	term := s.linkTerm(n, settings.kind, w.text, w.hash)
	b.forms = append(b.forms, surfaceForm{hashLow: splitUint64(w.hash.low), settingsID: settingsID, term: term, stem: noTerm})
	if settings.kind != KindText {
		return
	}
	d.eachDerivedTerm(w, settings, func(derived []byte) {
		term := s.linkTerm(n, KindText, derived, hashToken(derived))
		if derived[0] == '+' {
			b.forms[n].stem = term
			return
		}
		if b.extraTerms == nil {
			b.extraTerms = map[uint32][]uint32{}
		}
		b.extraTerms[n] = append(b.extraTerms[n], term)
	})
}

// linkTerm notes that a spelling has a name, which may be new, and returns the name's number.
func (s *Segment) linkTerm(form uint32, kind int, text []byte, hash tokenHash) uint32 {
	b := s.buffer
	b.termTable.reserve(1)
	slot := b.termTable.lookup(hash.tableHash(uint32(kind)), func(n uint32) bool { return s.Terms.Equal(int(n), kind, text) })
	if slot.id != 0 {
		last := &b.lastUses[slot.id-1]
		b.uses = append(b.uses, termUse{form, *last})
		*last = termUseRef(len(b.uses) - 1)
		return slot.id - 1
	}
	b.termTable.insert(slot, hash.tableHash(uint32(kind)), s.Terms.Len())
	b.lastUses = append(b.lastUses, firstUse|termUseRef(form))
	s.Terms.Add(kind, text)
	if kind == KindText && len(text) > 0 {
		s.TextTerms++
	}
	return slot.id - 1
}

// findTerm returns the number of a name among those that a view of the segment has, or -1. It needs the index's lock.
func (b *writeBuffer) findTerm(dict *TermDict, term []byte) int {
	if b.termTable.len == 0 {
		return -1
	}
	kind, text := TermKind(term), term[KindLen:]
	equal := func(n uint32) bool { return int(n) < dict.Len() && dict.Equal(int(n), kind, text) }
	return int(b.termTable.lookup(hashToken(text).tableHash(uint32(kind)), equal).id) - 1
}

// countTerms counts the places of the names of some words. Those of texts are added to a document's frequencies.
func (b *writeBuffer) countTerms(freqs *termFreqs, tokens []token, settings *analyzerSettings) {
	if settings.kind != KindText {
		for i := range tokens {
			b.positions += int(tokens[i].count)
		}
		return
	}
	exact, stem := settings.field.exact.weight, settings.field.stem.weight
	freqs.reserve(8 * len(tokens)) // more than is needed, so that few names meet in a slot
	for i := range tokens {
		count, form, terms := tokens[i].count, &b.forms[tokens[i].form], 1
		freqs.add(form.term, count*exact)
		if form.stem != noTerm {
			freqs.add(form.stem, count*stem)
			terms++
		}
		if b.extraTerms != nil {
			extra := b.extraTerms[tokens[i].form]
			freqs.reserve(len(extra) + 2*len(tokens))
			for _, term := range extra {
				freqs.add(term, count*exact)
			}
			terms += len(extra)
		}
		b.positions += terms * int(count)
	}
}

// positionsByTerm returns how many places each name has in all documents.
func (b *writeBuffer) positionsByTerm() []uint32 {
	positions := make([]uint32, len(b.lastUses))
	for n := range b.forms {
		form := &b.forms[n]
		positions[form.term] += form.count
		if form.stem != noTerm {
			positions[form.stem] += form.count
		}
	}
	for n, terms := range b.extraTerms {
		for _, term := range terms {
			positions[term] += b.forms[n].count
		}
	}
	return positions
}

// infoIDOf is that of a document which has a name once, by a spelling.
func (b *writeBuffer) infoIDOf(form *surfaceForm, term uint32) uint16 {
	switch field := b.settings[form.settingsID].field; {
	case field == nil:
		return 0
	case term == form.stem:
		return field.stem.infoID
	default:
		return field.exact.infoID
	}
}

// cachedPostings is a list that was made of the journal.
type cachedPostings struct {
	PostingsWriter
	lastToken   uint32 // the number of its last token
	occurrences int    // occurrences
}

// termChains is where the tokens of a name are at one moment.
type termChains struct {
	tokenLog
	term      uint32
	positions int
	heads     []chainHead // of each spelling with that name
}

type chainHead struct {
	token  uint32
	infoID uint16
}

// loadChains needs the index's lock. It keeps the memory that t has.
func (b *writeBuffer) loadChains(t *termChains, term int) {
	t.tokenLog, t.term, t.positions, t.heads = b.tokens, uint32(term), 0, t.heads[:0]
	add := func(form uint32) {
		f := &b.forms[form]
		t.heads, t.positions = append(t.heads, chainHead{f.lastToken, b.infoIDOf(f, t.term)}), t.positions+int(f.count)
	}
	u := b.lastUses[term]
	for ; u&firstUse == 0; u = b.uses[u].prev {
		add(b.uses[u].form)
	}
	add(uint32(u &^ firstUse))
}

// unread is how many tokens list will have to read, or to wait for.
func (b *writeBuffer) unread(t *termChains) int {
	if !b.mu.TryLock() {
		return t.len()
	}
	defer b.mu.Unlock()
	if l := b.cache[t.term]; l != nil {
		return max(0, t.positions-l.occurrences)
	}
	return t.positions
}

// postings returns the list of a trail, and the marks that it may have. It may have documents that came later.
// hasMarks: the name is that of a word.
func (b *writeBuffer) postings(t *termChains, format *PostingFormat, hasInfos bool) (PostingList, []PostingInfo) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cache == nil {
		b.cache, b.infoTable.Infos = map[uint32]*cachedPostings{}, format.Singles
	}
	l := b.cache[t.term]
	if l == nil {
		l = &cachedPostings{}
		b.cache[t.term] = l
		b.cacheBytes.Add(cachedPostingsOverhead)
	}
	if t.positions > l.occurrences {
		before := l.Bytes()
		l.Add(t.occurrencesAfter(&l.lastToken, t.positions-l.occurrences), hasInfos, format, &b.infoTable)
		l.occurrences = t.positions
		b.cacheBytes.Add(l.Bytes() - before)
	}
	list := PostingList{Docs: l.docs, positions: l.positions}
	if hasInfos {
		list.infoIDs = new(fullWidth(l.infoIDs))
	}
	return list, b.infoTable.Infos
}

const cachedPostingsOverhead = 120 // of an empty one, with its place in the map

// occurrencesAfter returns the n occurrences that the trail has behind a token, in order, and moves lastToken to the
// last one.
func (t *termChains) occurrencesAfter(lastToken *uint32, n int) []Occurrence {
	all := make([]Occurrence, 0, n)
	for _, head := range t.heads {
		for i := head.token; i > *lastToken; i = t.prev(i) {
			all = append(all, Occurrence{Position: i, InfoID: head.infoID}) // the token stands for its place at first
		}
	}
	slices.Reverse(all)
	if len(t.heads) > 1 {
		slices.SortFunc(all, func(a, b Occurrence) int { return int(a.Position) - int(b.Position) })
	}
	run := 0
	for i := range all {
		o := &all[i]
		*lastToken, run = o.Position, t.runOf(o.Position, run)
		o.Doc, o.Position = t.runs[run].doc, t.runs[run].positionOf(o.Position)
	}
	return all
}

// reserveLike gives an empty journal room for a little more than another one has.
func (b *writeBuffer) reserveLike(other *writeBuffer) {
	b.forms = make([]surfaceForm, 0, withHeadroom(len(other.forms)))
	b.lastUses = make([]termUseRef, 0, withHeadroom(len(other.lastUses)))
	b.uses, b.tokens.runs = make([]termUse, 0, withHeadroom(len(other.uses))), make([]tokenRun, 0, withHeadroom(len(other.tokens.runs)))
	b.formTable.reserve(cap(b.forms))
	b.termTable.reserve(cap(b.lastUses))
}

func withHeadroom(n int) int { return n + n/16 }

// bytes is the journal's memory without that of its tokens.
func (b *writeBuffer) bytes() int64 {
	return BytesOf(b.forms) + BytesOf(b.formTable.slots) + BytesOf(b.lastUses) + BytesOf(b.termTable.slots) +
		BytesOf(b.uses) + b.cacheBytes.Load()
}
