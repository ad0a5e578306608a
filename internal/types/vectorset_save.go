package types

import (
	"math"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/object"
	"vermilion/internal/vector/hnsw"
)

// vectorSetVersion is the encoding version of vector sets in RDB files. The format matches Redis's vector-sets module.
// Below, "|" separates fields, "+" combines values in one integer, and brackets mark optional fields:
//
//	header:   dimensions | element count | quantization + (M << 8) | flags | [input dimensions | projection matrix]
//	element:  name | [attributes] | vector | parameter count | ID | level + (element version << 24) |
//	          for each level, from 0 up: link count | link capacity | neighbor IDs | [farthest neighbor] |
//	          norm + (scale << 32)
//
// The element version is separate from vectorSetVersion. Only element version 1 stores the farthest neighbor. This
// server writes element version 0, so Redis recomputes the farthest neighbors when it loads the file.
const vectorSetVersion = 0

const (
	withProjection = 1 << 0 // header flag: the input dimensions and the projection matrix follow
	withAttributes = 1 << 1

	maxDimensions = 1 << 16
	maxM          = 4096
	maxLevels     = 17
	// maxParams is the maximum number of parameters of an element. Parameters are the integers that follow the vector.
	maxParams = 2 + maxLevels*(3+4*maxM) + 1
)

// vectorHeader holds the properties of a vector set that precede its elements in an RDB file.
type vectorHeader struct {
	hnsw.Options
	projection *Projection
	elements   int
	attributes bool // at least one element has attributes
}

func vectorHeaderOf(a *arena.Arena, root arena.Ref) vectorHeader {
	v := vectorsAt(a, root)
	return vectorHeader{v.graph.Options(), v.projection, rootTable(a, root).Len(), v.numWithAttributes != 0}
}

// saveHeader writes the header.
func (f *vectorHeader) saveHeader(to object.Writer) {
	to.Uint(uint64(f.Dim))
	to.Uint(uint64(f.elements))
	to.Uint(uint64(f.Type) | uint64(f.M)<<8)
	flags := uint64(0)
	if f.projection != nil {
		flags |= withProjection
	}
	if f.attributes {
		flags |= withAttributes
	}
	to.Uint(flags)
	if f.projection != nil {
		to.Uint(uint64(f.projection.From))
		to.Text(f.projection.marshalMatrix())
	}
}

// VectorWriter is an object.Writer that receives the elements of a vector set without the graph, in unspecified order.
type VectorWriter interface {
	VectorElement(name, attributes, vector []byte, norm, scale float32)
}

func (f *vectorHeader) saveElement(to object.Writer, name, attributes []byte, n *hnsw.SavedNode) {
	if w, ok := to.(VectorWriter); ok {
		w.VectorElement(name, attributes, n.Vector, n.Norm, n.Scale)
		return
	}
	to.Text(name)
	if f.attributes {
		to.Text(attributes)
	}
	to.Text(n.Vector)
	params := 3 + 2*len(n.Links)
	for _, links := range n.Links {
		params += len(links)
	}
	to.Uint(uint64(params))
	to.Uint(n.ID)
	to.Uint(uint64(len(n.Links) - 1))
	capacity := 2 * f.M
	for _, links := range n.Links {
		to.Uint(uint64(len(links)))
		to.Uint(uint64(max(capacity, len(links))))
		for _, id := range links {
			to.Uint(id)
		}
		capacity = f.M
	}
	to.Uint(uint64(math.Float32bits(n.Norm)) | uint64(math.Float32bits(n.Scale))<<32)
}

// Save implements object.MultiBlock.
func (vectorSetBlocks) Save(a *arena.Arena, root arena.Ref, to object.Writer) {
	v := vectorsAt(a, root)
	header := vectorHeaderOf(a, root)
	frozen := v.graph.Freeze()
	defer frozen.Close()
	header.saveHeader(to)
	var n hnsw.SavedNode
	for frozen.Next(&n) {
		name, attributes := elementAt(a, v.element(hnsw.Node(n.ID)))
		header.saveElement(to, name, attributes, &n)
	}
}
