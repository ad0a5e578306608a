package index

import (
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/search/segment"
)

// The write buffer (memtable). The segment that receives new documents has no posting lists, because appending to the
// list of every term of a document would cause several cache misses per term. Instead, tokens are appended to a log in
// arrival order. Each log entry holds the number of the previous token with the same surface form (the word before
// stemming), or 0. The tokens of a surface form thus make up a linked list, called a chain:
//
//	token number   1    2      3    4    5    6    7
//	surface form   red  foxes  old  fox  red  fox  red         head of red's chain: 7
//	log entry      0    0      0    0    1    4    5
//	runs           document 0  document 1     document 2
//
// The terms of a surface form, such as foxes and its stem +fox, are computed once per segment. A search follows the
// chains of the terms that it needs and caches the resulting posting lists, so the next search reads only the new
// tokens. A flush builds all posting lists at once (see flush.go).

// writeBuffer holds the tokens of an open segment in arrival order.
type writeBuffer struct {
	// The fields from here to mu are guarded by the index lock while the segment accepts documents, and are read-only
	// afterwards.
	tokens      tokenLog
	settings    []analyzerSettings
	settingsIDs map[analyzerSettings]uint32
	forms       []surfaceForm
	formTable   hashTable           // hash table over b.forms
	extraTerms  map[uint32][]uint32 // by form ID: the ordinals of its synonym and phonetic terms
	lastUses    []termUseRef        // by term ordinal: the head of the term's list in b.uses
	termTable   hashTable
	uses        []termUse
	positions   int // total number of term occurrences

	mu         sync.Mutex                 // guards the fields below; searches acquire it without the index lock
	cache      map[uint32]*cachedPostings // by term ordinal
	infoTable  segment.InfoTable          // PostingInfo table of the cached lists
	cacheBytes atomic.Int64
}

// surfaceForm is a distinct token together with the analyzerSettings that apply to it.
type surfaceForm struct {
	// the low half of the token's hash, as two uint32s to avoid padding; formTable holds the high half
	hashLow    [2]uint32
	settingsID uint32
	lastToken  uint32 // head of the form's chain in the token log
	count      uint32 // number of tokens
	term, stem uint32 // term ordinals; stem may be noTerm
}

const noTerm = ^uint32(0)

func splitUint64(n uint64) [2]uint32 { return [2]uint32{uint32(n), uint32(n >> 32)} }

// termUse is a node of the linked list of the surface forms that map to one term.
type termUse struct {
	form uint32
	prev termUseRef
}

// termUseRef is an index into writeBuffer.uses. If the firstUse bit is set, it is instead the ID of the term's first
// surface form, and marks the end of the list. Most terms have only one form and so need no termUse.
type termUseRef uint32

const firstUse termUseRef = 1 << 31

const prefetchBatch = 64 // tokens whose cache lines are prefetched together

// addField appends the tokens of d.fields[field] to the write buffer and counts their term frequencies in d.freqs.
func (s *managedSegment) addField(doc uint16, d *analyzedDoc, field int) {
	b, f := s.buffer, &d.fields[field]
	settingsID := b.internSettings(f.analyzerSettings)
	for tokens := range slices.Chunk(d.tokensOf(field), prefetchBatch) {
		s.resolveForms(d, tokens, settingsID)
		b.countTerms(&d.freqs, tokens, &f.analyzerSettings)
	}
	for _, at := range d.positionsOf(field) {
		form := &b.forms[d.tokens[at.token].form]
		form.lastToken = b.tokens.add(form.lastToken, doc, at.position)
		form.count++
	}
}

// internSettings returns the ID of the settings, adding them if they are new.
func (b *writeBuffer) internSettings(settings analyzerSettings) uint32 {
	n, ok := b.settingsIDs[settings]
	if !ok {
		if b.settingsIDs == nil {
			b.settingsIDs = map[analyzerSettings]uint32{}
		}
		n = uint32(len(b.settings))
		b.settings = append(b.settings, settings)
		b.settingsIDs[settings] = n
	}
	return n
}

// resolveForms sets the surface form ID of each token, adding new forms as needed. It makes three passes over the
// tokens. The first two only prefetch what the third will read, so that the cache misses overlap.
func (s *managedSegment) resolveForms(d *analyzedDoc, tokens []token, settingsID uint32) {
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
		tok := &tokens[i]
		if slot := b.formTable.lookup(tok.hash.tableHash(settingsID), func(uint32) bool { return true }); slot.id != 0 {
			lines = append(lines, unsafe.Pointer(&b.forms[slot.id-1]))
			continue
		}
		lines = append(lines, b.termTable.address(tok.hash.tableHash(uint32(settings.kind))))
		if settings.kind == segment.KindText {
			settings.stemmer.Prefetch(tok.hash.low)
		}
	}
	prefetch.Lines(lines)
	for i := range tokens {
		tok := &tokens[i]
		slot := b.formTable.lookup(tok.hash.tableHash(settingsID), func(n uint32) bool {
			return b.forms[n].hashLow == splitUint64(tok.hash.low) && b.forms[n].settingsID == settingsID
		})
		if slot.id == 0 {
			b.formTable.insert(slot, tok.hash.tableHash(settingsID), len(b.forms))
			s.addForm(d, tok, settingsID)
		}
		tok.form = slot.id - 1
	}
}

// addForm adds a new surface form and links it to all of its terms.
func (s *managedSegment) addForm(d *analyzedDoc, tok *token, settingsID uint32) {
	b := s.buffer
	n, settings := uint32(len(b.forms)), &b.settings[settingsID]
	term := s.linkTerm(n, settings.kind, tok.text, tok.hash)
	b.forms = append(b.forms, surfaceForm{
		hashLow: splitUint64(tok.hash.low), settingsID: settingsID, term: term, stem: noTerm,
	})
	if settings.kind != segment.KindText {
		return
	}
	d.eachDerivedTerm(tok, settings, func(derived []byte) {
		term := s.linkTerm(n, segment.KindText, derived, hashToken(derived))
		if derived[0] == segment.StemPrefix {
			b.forms[n].stem = term
			return
		}
		if b.extraTerms == nil {
			b.extraTerms = map[uint32][]uint32{}
		}
		b.extraTerms[n] = append(b.extraTerms[n], term)
	})
}

// linkTerm records that a surface form maps to a term, adds the term to the dictionary if it is new, and returns its
// ordinal.
func (s *managedSegment) linkTerm(form uint32, kind int, text []byte, hash tokenHash) uint32 {
	b := s.buffer
	b.termTable.reserve(1)
	slot := b.termTable.lookup(hash.tableHash(uint32(kind)), func(n uint32) bool {
		return s.Terms.Equal(int(n), kind, text)
	})
	if slot.id != 0 {
		last := &b.lastUses[slot.id-1]
		b.uses = append(b.uses, termUse{form, *last})
		*last = termUseRef(len(b.uses) - 1)
		return slot.id - 1
	}
	b.termTable.insert(slot, hash.tableHash(uint32(kind)), s.Terms.Len())
	b.lastUses = append(b.lastUses, firstUse|termUseRef(form))
	s.Terms.Add(kind, text)
	if kind == segment.KindText && len(text) > 0 {
		s.TextTerms++
	}
	return slot.id - 1
}

// findTerm returns the ordinal of a term in dict, a snapshot of the segment's term dictionary, or -1. The caller must
// hold the index lock.
func (b *writeBuffer) findTerm(dict *segment.TermDict, term []byte) int {
	if b.termTable.len == 0 {
		return -1
	}
	kind, text := segment.TermKind(term), term[segment.KindLen:]
	equal := func(n uint32) bool { return int(n) < dict.Len() && dict.Equal(int(n), kind, text) }
	return int(b.termTable.lookup(hashToken(text).tableHash(uint32(kind)), equal).id) - 1
}

// countTerms adds the term occurrences of tokens to b.positions. For a TEXT field it also adds their weighted
// frequencies to freqs.
func (b *writeBuffer) countTerms(freqs *termFreqs, tokens []token, settings *analyzerSettings) {
	if settings.kind != segment.KindText {
		for i := range tokens {
			b.positions += int(tokens[i].count)
		}
		return
	}
	exact, stem := settings.field.exact.weight, settings.field.stem.weight
	freqs.reserve(8 * len(tokens)) // more than needed, to keep collisions rare
	for i := range tokens {
		count := tokens[i].count
		form := &b.forms[tokens[i].form]
		terms := 1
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

// positionsByTerm returns the number of occurrences of each term, by ordinal.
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

// infoIDOf returns the PostingInfo ID for a single occurrence of a term through the given surface form.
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

// cachedPostings is a posting list that searches have built from the token log.
type cachedPostings struct {
	segment.PostingsWriter
	lastToken   uint32 // the last token that the list includes
	occurrences int    // number of occurrences that the list includes
}

// termChains is a snapshot of the token chains of one term.
type termChains struct {
	tokenLog
	term      uint32
	positions int
	heads     []chainHead // one for each surface form of the term
}

type chainHead struct {
	token  uint32
	infoID uint16
}

// loadChains fills t with the current chains of a term, reusing t's memory. The caller must hold the index lock.
func (b *writeBuffer) loadChains(t *termChains, term int) {
	t.tokenLog = b.tokens
	t.term = uint32(term)
	t.positions = 0
	t.heads = t.heads[:0]
	add := func(form uint32) {
		f := &b.forms[form]
		t.heads = append(t.heads, chainHead{f.lastToken, b.infoIDOf(f, t.term)})
		t.positions += int(f.count)
	}
	u := b.lastUses[term]
	for ; u&firstUse == 0; u = b.uses[u].prev {
		add(b.uses[u].form)
	}
	add(uint32(u &^ firstUse))
}

// unreadTokens returns the number of tokens that b.postings would have to read. If another search is extending the
// cache, b.postings would first have to wait for that search. unreadTokens then returns the length of the whole log as
// a pessimistic estimate of the cost.
func (b *writeBuffer) unreadTokens(t *termChains) int {
	if !b.mu.TryLock() {
		return t.len()
	}
	defer b.mu.Unlock()
	if cached := b.cache[t.term]; cached != nil {
		return max(0, t.positions-cached.occurrences)
	}
	return t.positions
}

// postings returns the posting list for t and the PostingInfo table that the list refers to. The list may include
// documents that were added after t was loaded. hasInfos must be true if and only if the term is of segment.KindText.
func (b *writeBuffer) postings(
	t *termChains, format *segment.PostingFormat, hasInfos bool,
) (segment.PostingList, []segment.PostingInfo) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cache == nil {
		b.cache, b.infoTable.Infos = map[uint32]*cachedPostings{}, format.Singles
	}
	cached := b.cache[t.term]
	if cached == nil {
		cached = &cachedPostings{}
		b.cache[t.term] = cached
		b.cacheBytes.Add(cachedPostingsOverhead)
	}
	if t.positions > cached.occurrences {
		before := cached.Bytes()
		occurrences := t.occurrencesAfter(&cached.lastToken, t.positions-cached.occurrences)
		cached.Add(occurrences, hasInfos, format, &b.infoTable)
		cached.occurrences = t.positions
		b.cacheBytes.Add(cached.Bytes() - before)
	}
	return cached.List(hasInfos), b.infoTable.Infos
}

const cachedPostingsOverhead = 120 // bytes of an empty cachedPostings, including its map entry

// occurrencesAfter returns the n occurrences after token *lastToken, sorted, and advances *lastToken to the last of
// them.
func (t *termChains) occurrencesAfter(lastToken *uint32, n int) []segment.Occurrence {
	occurrences := make([]segment.Occurrence, 0, n)
	for _, head := range t.heads {
		for i := head.token; i > *lastToken; i = t.prev(i) {
			// Position holds the token number until the last loop below.
			occurrences = append(occurrences, segment.Occurrence{Position: i, InfoID: head.infoID})
		}
	}
	slices.Reverse(occurrences)
	if len(t.heads) > 1 {
		slices.SortFunc(occurrences, func(a, b segment.Occurrence) int { return int(a.Position) - int(b.Position) })
	}
	run := 0
	for i := range occurrences {
		o := &occurrences[i]
		*lastToken = o.Position
		run = t.runOf(o.Position, run)
		o.Doc, o.Position = t.runs[run].doc, t.runs[run].positionOf(o.Position)
	}
	return occurrences
}

// reserveLike sizes an empty write buffer for slightly more than the contents of a previous buffer.
func (b *writeBuffer) reserveLike(previous *writeBuffer) {
	b.forms = make([]surfaceForm, 0, segment.WithHeadroom(len(previous.forms)))
	b.lastUses = make([]termUseRef, 0, segment.WithHeadroom(len(previous.lastUses)))
	b.uses = make([]termUse, 0, segment.WithHeadroom(len(previous.uses)))
	b.tokens.runs = make([]tokenRun, 0, segment.WithHeadroom(len(previous.tokens.runs)))
	b.formTable.reserve(cap(b.forms))
	b.termTable.reserve(cap(b.lastUses))
}

// bytes returns the memory of the write buffer, excluding the token log.
func (b *writeBuffer) bytes() int64 {
	return segment.BytesOf(b.forms) + segment.BytesOf(b.formTable.slots) + segment.BytesOf(b.lastUses) +
		segment.BytesOf(b.termTable.slots) + segment.BytesOf(b.uses) + b.cacheBytes.Load()
}
