package types

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/crash"
	"vermilion/internal/base/offheap"
	"vermilion/internal/base/prefetch"
	"vermilion/internal/base/radix"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/storage/table"
	"vermilion/internal/storage/tree"
	"vermilion/internal/vector/hnsw"
)

// A large vector set is loaded by a pipeline of two goroutines. The calling goroutine runs the elementLoader, and is
// the only one to access the file and the arena. The second goroutine runs the nodeLoader, which builds the HNSW graph
// from each node's vector and parameters. The parameters are the integers that encode the node's ID, level and links.
//
//	file ──> elementLoader ──> names and attributes into the arena ──> sort the names
//	              └── batches of vectors and parameters ──> nodeLoader ──> graph

var errVectorParams = errors.New("vector set parameters are out of range")

// Load implements object.MultiBlock.
func (vectorSetBlocks) Load(a *arena.Arena, src object.BulkReader, _ int, l object.LoadLimits) (arena.Ref, error) {
	t, err := loadVectorSet(a, src, l.Reserve, l.Budget)
	if err != nil {
		return 0, err
	}
	_, root := t.Take()
	return root, nil
}

// loadVectorSet loads a vector set from untrusted input into arena a. See object.LoadLimits for the meaning of
// reserveFn and the budget b. On success, the caller must call Take or Free on the result.
func loadVectorSet(
	a *arena.Arena, src object.BulkReader, reserveFn func(size int) error, b *budget.Budget,
) (t tempEntry, err error) {
	f, err := loadVectorHeader(src, b)
	if err != nil {
		return t, err
	}
	t = newTempEntry(a, entry.VectorSet, entry.Native, newVectorRoot(a, &vectors{projection: f.projection}))
	l := elementLoader{vectorHeader: f, src: src, dst: VectorSetOf(a, t.holder), reserve: reserveFn}
	l.nodes = newNodeLoader(&f)
	l.nodes.budget = b
	defer l.nodes.close()
	defer l.orderBuffer.Free()
	if err = l.load(); err != nil {
		t.Free()
	}
	return t, err
}

func loadVectorHeader(src object.Reader, b *budget.Budget) (f vectorHeader, err error) {
	var n [4]uint64
	for i := range n {
		if n[i], err = src.Uint(); err != nil {
			return f, err
		}
	}
	f.Dim = int(uint32(n[0]))
	f.elements = int(n[1])
	f.attributes = n[3]&withAttributes != 0
	f.Type, f.M = hnsw.ElementType(n[2]), int(n[2]>>8&0xFFFF)
	if f.M == 0 {
		f.M = 16 // the first Redis version with vector sets did not store M
	}
	if f.Dim < 1 || f.Dim > maxDimensions || f.Type > hnsw.BIN || f.M > maxM ||
		f.elements < 1 || n[1] > math.MaxUint32 {
		return f, errVectorParams
	}
	if n[3]&withProjection == 0 {
		return f, nil
	}
	input, err := src.Uint()
	if err != nil {
		return f, err
	}
	if input < 1 || input > maxDimensions || input*uint64(f.Dim) > MaxProjectionSize {
		return f, errVectorParams
	}
	if !b.Alloc(ProjectionBytes(int(input), f.Dim)) {
		return f, b.Err()
	}
	matrix, err := src.Text()
	if err != nil {
		return f, err
	}
	if len(matrix) != 4*int(input)*f.Dim {
		return f, errVectorParams
	}
	f.projection = &Projection{From: int(input), To: f.Dim}
	f.projection.unmarshalMatrix(matrix)
	return f, nil
}

// elementLoader reads the elements of a vector set.
type elementLoader struct {
	vectorHeader
	src     object.BulkReader
	dst     VectorSet
	reserve func(size int) error
	nodes   *nodeLoader

	name  []byte       // buffer for the current element's name
	order []radix.Item // for every element read so far, a prefix of its name (Key) and its ref (N)
	sums  []uint64     // name hashes of the most recent elements, which are not in the hash table yet

	orderBuffer offheap.Buffer // holds order
}

func (l *elementLoader) load() error {
	var err error
	for n := 1; n <= l.elements && err == nil; n++ {
		if err = l.readElement(hnsw.Node(n)); err == nil && len(l.sums) == table.MaxPrefetch {
			err = l.flush()
		}
	}
	// Flush even after an error. Elements are freed through the hash table, so any that are not in it would leak.
	if err := cmp.Or(err, l.flush()); err != nil {
		return err
	}
	if err := l.sortNames(); err != nil {
		return err
	}
	g, err := l.nodes.graph()
	if err != nil {
		return err
	}
	s := l.dst
	s.graph, s.added = share(g), l.elements
	s.charge(s.a)
	return nil
}

// readElement reads the element for node n.
func (l *elementLoader) readElement(n hnsw.Node) error {
	name, err := l.src.Text()
	if err != nil {
		return err
	}
	var attributes []byte
	if l.attributes {
		l.name = append(l.name[:0], name...) // the next call to Text invalidates name
		name = l.name
		if attributes, err = l.src.Text(); err != nil {
			return err
		}
	}
	if err := l.reserve(len(name) + len(attributes)); err != nil {
		return err
	}
	s := l.dst
	sum, prefix := hashField(name), radix.Prefix(name)
	r := newElement(s.a, name, attributes, n)
	l.order = append(offheap.Grow(&l.orderBuffer, l.order, 1), radix.Item{Key: prefix, N: int(r)})
	l.sums = append(l.sums, sum)
	if arena.CanPeek { // prefetch the name's bucket, which the flush method will write
		prefetch.Line(s.table().BucketLine(s.a, sum))
	}
	s.attributeBytes += len(attributes)
	if len(attributes) != 0 {
		s.numWithAttributes++
	}
	return l.nodes.read(l.src)
}

// flush inserts the most recently read elements into the hash table. If an element has a duplicate name, flush frees
// that element and returns an error.
func (l *elementLoader) flush() (err error) {
	s, first := l.dst, len(l.order)-len(l.sums)
	for i, sum := range l.sums {
		r := arena.Ref(l.order[first+i].N)
		name := pairAt(s.a, r).field()
		if _, dup := s.findHashed(sum, name); dup {
			err = fmt.Errorf("duplicate vector set element %.100q", name)
			s.a.Free(r)
			continue
		}
		s.table().Insert(s.a, sum, table.TagOf(sum), r, hashPair)
		s.setElement(s.a, hnsw.Node(first+i+1), r)
	}
	l.sums = l.sums[:0]
	return err
}

// sortNames builds the name index by sorting, which is faster than inserting each name separately.
func (l *elementLoader) sortNames() error {
	const chunkLen, bytesEach = 1024, 16
	s := l.dst
	new(radix.Sorter).SortTexts(l.order, func(r int) []byte { return pairAt(s.a, arena.Ref(r)).field() })
	for chunk := range slices.Chunk(l.order, chunkLen) {
		if err := l.reserve(bytesEach * len(chunk)); err != nil {
			return err
		}
		for _, it := range chunk {
			s.names.Append(s.a, tree.Item{Ref: arena.Ref(it.N)}, elementHint)
		}
	}
	return nil
}

// nodeBatch holds a batch of graph nodes in their file representation.
type nodeBatch struct {
	vectors []byte
	params  []uint64
	ends    []nodeEnd
}

// nodeEnd holds the end offsets of one node in the slices of a nodeBatch.
type nodeEnd struct{ vector, params int }

const (
	batchBytes = 256 << 10 // size at which a batch is full
	numBatches = 4         // number of batches that circulate between the goroutines
)

// nodeLoader builds the HNSW graph of a vector set. It starts its goroutine when the first batch is full.
type nodeLoader struct {
	batch *nodeBatch      // the batch being filled
	full  chan *nodeBatch // full batches for the goroutine; nil if the goroutine is not running
	empty chan *nodeBatch // recycled batches; closed when the goroutine exits, either normally or after an error

	// The goroutine owns the following fields while it runs.
	m       int
	budget  *budget.Budget
	builder *hnsw.Loader
	node    hnsw.SavedNode // scratch value that points into a batch
	err     error
}

func newNodeLoader(f *vectorHeader) *nodeLoader {
	return &nodeLoader{batch: &nodeBatch{}, m: f.M, builder: hnsw.NewLoader(f.Options, f.elements)}
}

// read reads the vector and parameters of the next node. Nodes are added to the graph in batches, so the returned error
// may belong to an earlier node.
func (l *nodeLoader) read(src object.BulkReader) error {
	vector, err := src.Text()
	if err != nil {
		return err
	}
	if len(vector) > 4*maxDimensions { // the graph checks the exact length later
		return errVectorParams
	}
	b := l.batch
	b.vectors = append(b.vectors, vector...)
	count, err := src.Uint()
	if err != nil {
		return err
	}
	if count > maxParams {
		return errVectorParams
	}
	first := len(b.params)
	b.params = slices.Grow(b.params, int(count))[:first+int(count)]
	if err := src.Uints(b.params[first:]); err != nil {
		return err
	}
	b.ends = append(b.ends, nodeEnd{len(b.vectors), len(b.params)})
	if len(b.vectors)+8*(len(b.params)+2*len(b.ends)) < batchBytes {
		return nil
	}
	return l.submit()
}

// submit sends the current batch to the goroutine and waits for an empty batch.
func (l *nodeLoader) submit() error {
	if l.full == nil {
		l.full, l.empty = make(chan *nodeBatch, numBatches), make(chan *nodeBatch, numBatches)
		for range numBatches - 1 {
			l.empty <- &nodeBatch{}
		}
		go l.run(l.full)
	}
	l.full <- l.batch
	var running bool
	l.batch, running = <-l.empty
	if !running {
		return l.err
	}
	return nil
}

// run adds the submitted batches to the graph. It runs on its own goroutine.
func (l *nodeLoader) run(full <-chan *nodeBatch) {
	defer crash.Guard()
	defer close(l.empty)
	for b := range full {
		if l.err = l.add(b); l.err != nil {
			return
		}
		b.vectors = b.vectors[:0]
		b.params = b.params[:0]
		b.ends = b.ends[:0]
		l.empty <- b
	}
}

// stop waits for the goroutine, if any, to process the submitted batches and exit.
func (l *nodeLoader) stop() {
	if l.full == nil {
		return
	}
	close(l.full)
	for range l.empty {
	}
	l.full = nil
}

// graph finishes and returns the graph. All nodes must have been read.
func (l *nodeLoader) graph() (*hnsw.Graph, error) {
	l.stop()
	if l.err != nil {
		return nil, l.err
	}
	if err := l.add(l.batch); err != nil {
		return nil, err
	}
	return l.builder.Finish()
}

// close releases the loader's resources. It does not close a graph that has been returned to the caller.
func (l *nodeLoader) close() {
	l.stop()
	l.builder.Close()
}

// add adds the nodes of a batch to the graph.
func (l *nodeLoader) add(b *nodeBatch) error {
	var start nodeEnd
	for _, end := range b.ends {
		l.node.Vector = b.vectors[start.vector:end.vector]
		if err := l.parseNode(b.params[start.params:end.params]); err != nil {
			return err
		}
		// The graph reserves capacity for the maximum number of links, which is 2*M on level 0 and M on each other
		// level. Charge the memory budget for all of them.
		if !l.budget.Alloc(nodeSize * l.m * (len(l.node.Links) + 1)) {
			return l.budget.Err()
		}
		if _, err := l.builder.Add(&l.node); err != nil {
			return err
		}
		start = end
	}
	return nil
}

var errTooFewParams = errors.New("vector set element has too few parameters")

// parseNode decodes the parameters of a node into l.node. It ignores unknown trailing parameters.
func (l *nodeLoader) parseNode(params []uint64) error {
	if len(params) < 2 {
		return errTooFewParams
	}
	n := &l.node
	n.ID, n.Links = params[0], n.Links[:0]
	levels, version := params[1]&0xFF+1, params[1]>>24&0xFF
	if version > 1 {
		return fmt.Errorf("unsupported vector set element version %d", version)
	}
	params = params[2:]
	maxCapacity := 3 * l.m // Redis allows some nodes to exceed the usual number of links
	for range levels {
		if len(params) < 2 {
			return errTooFewParams
		}
		count, capacity := params[0], params[1]
		if count > capacity || capacity > uint64(maxCapacity) {
			return errVectorParams
		}
		end := 2 + count + version // version 1 also stores the farthest neighbor
		if uint64(len(params)) < end {
			return errTooFewParams
		}
		n.Links = append(n.Links, params[2:2+count])
		params, maxCapacity = params[end:], 2*l.m
	}
	if len(params) == 0 {
		return errTooFewParams
	}
	n.Norm, n.Scale = math.Float32frombits(uint32(params[0])), math.Float32frombits(uint32(params[0]>>32))
	return nil
}
