package faulty

import (
	"io/fs"
	"math/rand/v2"
	"slices"
	"time"
)

// A directory has two versions of its entries. These constants select one, as an index into node.names.
const (
	visible = iota // as processes see it
	durable        // as stored on the disk
)

// A node is a file or a directory. Its name is stored in its parent.
type node struct {
	dir      bool
	names    [2]map[string]*node // directory entries, indexed by visible and durable
	perm     fs.FileMode         // reported, but not enforced
	lockedBy *file               // the last file that took the lock; see file.Lock
	data     contents            // visible file contents
	disk     contents            // durable file contents
	edits    []edit              // unsynced edits, oldest first
	isMapped bool                // data has changed without edits; see mapping.go
	times
}

type times struct{ born, modified, accessed, changed time.Time }

// noteRead updates the access time as Linux does by default.
func (t *times) noteRead() {
	if !t.accessed.After(t.modified) || !t.accessed.After(t.changed) {
		t.accessed = time.Now()
	}
}

// contents is one version of what a file holds. Copies share their bytes until one of them overwrites some.
type contents struct {
	bytes  []byte
	shared int64 // length of the prefix that other copies may refer to
}

// share returns a copy of c.
func (c *contents) share() contents {
	c.shared = c.size()
	return contents{slices.Clip(c.bytes), c.shared}
}

func (c *contents) size() int64 { return int64(len(c.bytes)) }

func (c *contents) apply(e edit) {
	if e.off < c.shared {
		*c = contents{bytes: slices.Clone(c.bytes)}
	}
	if grow := e.off + int64(len(e.data)) - c.size(); grow > 0 {
		if len(c.bytes)+int(grow) > cap(c.bytes) { // append would copy a large file again after each quarter
			c.bytes = slices.Grow(c.bytes, max(int(grow), len(c.bytes)))
		}
		c.bytes = append(c.bytes, make([]byte, grow)...)
	}
	if e.truncate {
		c.bytes = c.bytes[:e.off]
		return
	}
	copy(c.bytes[e.off:], e.data)
}

// An edit is a write of data at off, or a truncation to off.
type edit struct {
	off      int64
	data     []byte
	truncate bool
}

// A change sets a name in a directory, or removes the name if node is nil. A rename also removes fromName from the
// directory fromDir.
type change struct {
	dir      *node
	name     string
	node     *node
	fromDir  *node
	fromName string
}

func newDir(perm fs.FileMode) *node {
	return &node{dir: true, perm: perm, names: [2]map[string]*node{{}, {}}, times: times{modified: time.Now()}}
}

func (c change) touches(dir *node, name string) bool {
	return (c.dir == dir && c.name == name) || (c.fromDir == dir && c.fromName == name)
}

func (c change) apply(state int) {
	if c.fromDir != nil && c.fromDir.names[state][c.fromName] == c.node {
		delete(c.fromDir.names[state], c.fromName)
	}
	if c.node == nil {
		delete(c.dir.names[state], c.name)
	} else {
		c.dir.names[state][c.name] = c.node
	}
}

// edit applies an edit to the visible contents.
func (n *node) edit(e edit) {
	n.data.apply(e)
	n.edits = append(n.edits, e)
	n.modified = time.Now()
	n.changed = n.modified
}

// sync makes a file's edits durable.
func (n *node) sync() {
	for _, e := range n.edits {
		n.disk.apply(e)
	}
	n.edits = nil
	if n.isMapped {
		n.disk, n.isMapped = n.data.share(), false
	}
}

// dropWrites replaces each pending write with an empty one at its end, which only extends the file.
func (n *node) dropWrites() {
	for i, e := range n.edits {
		if !e.truncate {
			n.edits[i] = edit{off: e.off + int64(len(e.data))}
		}
	}
}

// simulateCrash reduces the tree rooted at n to what survives a crash. A partly durable sequence of renames can leave a
// file with two names, so visited ensures that each node is processed once.
func (n *node) simulateCrash(rng *rand.Rand, visited map[*node]bool) {
	if visited[n] {
		return
	}
	visited[n] = true
	if n.isMapped {
		n.tearMapped(rng)
		n.isMapped = false
	}
	if !n.dir {
		keep := rng.IntN(len(n.edits) + 1)
		for i, e := range n.edits[:keep] {
			if i == keep-1 && !e.truncate && rng.IntN(2) == 0 {
				e.data = e.data[:rng.IntN(len(e.data)+1)]
			}
			n.disk.apply(e)
		}
		n.edits = nil
		n.data = n.disk.share()
		return
	}
	n.names[visible] = map[string]*node{}
	for _, name := range sortedNames(n.names[durable]) {
		child := n.names[durable][name]
		n.names[visible][name] = child
		child.simulateCrash(rng, visited)
	}
}

type info struct {
	name string
	size int64
	mode fs.FileMode
	time time.Time
	node *node
}

func (n *node) info(name string) fs.FileInfo {
	mode := n.perm
	if n.dir {
		mode |= fs.ModeDir
	}
	return info{name, n.data.size(), mode, n.modified, n}
}

func (i info) Name() string       { return i.name }
func (i info) Size() int64        { return i.size }
func (i info) ModTime() time.Time { return i.time }
func (i info) IsDir() bool        { return i.mode.IsDir() }
func (i info) Sys() any           { return i.node } // see fsys.SameFile
func (i info) Mode() fs.FileMode  { return i.mode }
