package faulty

import (
	"io/fs"
	"math/rand/v2"
	"time"
)

// The two states of names.
const (
	seen   = iota // by processes
	stable        // on the disk
)

// A node is a file or a directory; its name is in the directory above.
type node struct {
	dir      bool
	names    [2]map[string]*node // of a directory: seen, stable
	data     []byte              // of a file: as seen
	disk     []byte              // of a file: as on the disk
	edits    []edit              // what lies between disk and data, oldest first
	modified time.Time
}

// An edit is a write of data at off, or a truncation to off.
type edit struct {
	off      int64
	data     []byte
	truncate bool
}

// A change sets a name in a directory, or removes it when node is nil; a rename also removes another name.
type change struct {
	dir      *node
	name     string
	node     *node
	from     *node
	fromName string
}

func newDir() *node {
	return &node{dir: true, names: [2]map[string]*node{{}, {}}, modified: time.Now()}
}

func (c change) touches(dir *node, name string) bool {
	return c.dir == dir && c.name == name || c.from == dir && c.fromName == name
}

func (c change) apply(state int) {
	if c.from != nil && c.from.names[state][c.fromName] == c.node {
		delete(c.from.names[state], c.fromName)
	}
	if c.node == nil {
		delete(c.dir.names[state], c.name)
	} else {
		c.dir.names[state][c.name] = c.node
	}
}

// edit changes a file as seen.
func (n *node) edit(e edit) {
	n.data = e.apply(n.data)
	n.edits = append(n.edits, e)
	n.modified = time.Now()
}

func (e edit) apply(data []byte) []byte {
	end := e.off + int64(len(e.data))
	if grow := end - int64(len(data)); grow > 0 {
		data = append(data, make([]byte, grow)...)
	}
	if e.truncate {
		return data[:e.off]
	}
	copy(data[e.off:], e.data)
	return data
}

// sync brings a file's edits to the disk.
func (n *node) sync() {
	for _, e := range n.edits {
		n.disk = e.apply(n.disk)
	}
	n.edits = nil
}

// forget turns the tree below n into what a crash left of it. A file that has two names is visited once.
func (n *node) forget(rng *rand.Rand, visited map[*node]bool) {
	if visited[n] {
		return
	}
	visited[n] = true
	if !n.dir {
		keep := rng.IntN(len(n.edits) + 1)
		for i, e := range n.edits[:keep] {
			if i == keep-1 && !e.truncate && rng.IntN(2) == 0 {
				e.data = e.data[:rng.IntN(len(e.data)+1)]
			}
			n.disk = e.apply(n.disk)
		}
		n.edits = nil
		n.data = append([]byte(nil), n.disk...)
		return
	}
	n.names[seen] = map[string]*node{}
	for _, name := range sortedNames(n.names[stable]) {
		child := n.names[stable][name]
		n.names[seen][name] = child
		child.forget(rng, visited)
	}
}

type info struct {
	name string
	size int64
	dir  bool
	time time.Time
}

func (n *node) info(name string) fs.FileInfo {
	return info{name, int64(len(n.data)), n.dir, n.modified}
}

func (i info) Name() string       { return i.name }
func (i info) Size() int64        { return i.size }
func (i info) ModTime() time.Time { return i.time }
func (i info) IsDir() bool        { return i.dir }
func (i info) Sys() any           { return nil }
func (i info) Mode() fs.FileMode {
	if i.dir {
		return fs.ModeDir | 0o755
	}
	return 0o644
}
