package registry

import (
	"bytes"
	"slices"
	"strings"
)

// prefixTree is a radix tree that maps key prefixes to indexes. When a key is written, only the path that spells the
// key is visited, so indexes that do not cover the key add no cost. The zero value is an empty tree.
type prefixTree struct {
	label      string // label of the edge from the parent
	indexes    []*Index
	firstBytes []byte // first byte of each child's label
	children   []*prefixTree
}

// next returns the child whose label is a prefix of key, and the rest of the key. It returns nil if there is no such
// child.
func (t *prefixTree) next(key []byte) (*prefixTree, []byte) {
	if len(key) == 0 {
		return nil, nil
	}
	i := bytes.IndexByte(t.firstBytes, key[0])
	if i < 0 {
		return nil, nil
	}
	child := t.children[i]
	n := len(child.label)
	if len(key) < n || string(key[:n]) != child.label {
		return nil, nil
	}
	return child, key[n:]
}

func (t *prefixTree) add(prefix string, ix *Index) {
	for prefix != "" {
		i := bytes.IndexByte(t.firstBytes, prefix[0])
		if i < 0 {
			i = len(t.children)
			t.firstBytes, t.children = append(t.firstBytes, prefix[0]), append(t.children, &prefixTree{label: prefix})
		}
		child, common := t.children[i], 0
		for common < min(len(prefix), len(child.label)) && prefix[common] == child.label[common] {
			common++
		}
		if common < len(child.label) { // split the edge
			upper := &prefixTree{label: child.label[:common], firstBytes: []byte{child.label[common]}}
			child.label, upper.children = child.label[common:], []*prefixTree{child}
			t.children[i] = upper
		}
		t, prefix = t.children[i], prefix[common:]
	}
	t.indexes = append(t.indexes, ix)
}

// remove undoes add.
func (t *prefixTree) remove(prefix string, ix *Index) {
	if prefix == "" {
		t.indexes = slices.DeleteFunc(t.indexes, func(other *Index) bool { return other == ix })
		return
	}
	i := bytes.IndexByte(t.firstBytes, prefix[0])
	child := t.children[i]
	child.remove(prefix[len(child.label):], ix)
	switch {
	case len(child.indexes) != 0:
	case len(child.children) == 0:
		t.firstBytes, t.children = slices.Delete(t.firstBytes, i, i+1), slices.Delete(t.children, i, i+1)
	case len(child.children) == 1: // join the edges
		t.children[i] = child.children[0]
		t.children[i].label = child.label + t.children[i].label
	}
}

// update registers an index under the current prefixes of all its generations (versions). A dropped index has none, and
// so is removed from the tree. update must be called whenever the generations change. The caller must hold the gate
// exclusively.
func (t *prefixTree) update(ix *Index) {
	for _, prefix := range ix.treePrefixes {
		t.remove(prefix, ix)
	}
	var all []string
	for _, g := range slices.Concat(ix.generations, ix.retired) {
		all = append(all, g.Schema.Prefixes...)
	}
	slices.Sort(all)
	ix.treePrefixes = nil
	for _, prefix := range all {
		// Skip a prefix that extends another prefix of the same index, so that a lookup finds the index only once.
		if n := len(ix.treePrefixes); n == 0 || !strings.HasPrefix(prefix, ix.treePrefixes[n-1]) {
			ix.treePrefixes = append(ix.treePrefixes, prefix)
			t.add(prefix, ix)
		}
	}
}
