package faulty

import (
	"math/rand/v2"
	"slices"
)

// Clone returns an independent copy of the file system at one instant, including what is not durable yet, and its
// faults and limits. The copy has no hook, no locks and no open files. Its random decisions derive from those of f.
//
// Clone followed by Restart or Kill on the copy crashes a process that cannot be stopped at once: whatever it still
// does to f has no effect on the copy.
func (f *FS) Clone() *FS {
	f.mu.Lock()
	defer f.mu.Unlock()
	copies := nodeCopies{}
	clone := &FS{
		rng:  rand.New(rand.NewPCG(f.rng.Uint64(), f.rng.Uint64())),
		root: copies.of(f.root),
		ops:  f.ops, crashAt: f.crashAt, crashed: f.crashed,
		capacity: f.capacity, readOnly: f.readOnly,
		failRate: f.failRate, failErr: f.failErr, dropsPages: f.dropsPages,
	}
	for _, c := range f.unsynced {
		c.dir = copies.of(c.dir)
		c.node = copies.of(c.node)
		c.fromDir = copies.of(c.fromDir)
		clone.unsynced = append(clone.unsynced, c)
	}
	return clone
}

// nodeCopies maps nodes to their copies, so that a node with several names is copied once.
type nodeCopies map[*node]*node

// of returns the copy of the tree rooted at n, which may be nil.
func (copies nodeCopies) of(n *node) *node {
	if n == nil || copies[n] != nil {
		return copies[n]
	}
	c := &node{
		dir: n.dir, perm: n.perm, times: n.times, isMapped: n.isMapped,
		data: n.data.share(), disk: n.disk.share(), edits: slices.Clone(n.edits),
	}
	copies[n] = c
	if !n.dir {
		return c
	}
	for version, names := range n.names {
		c.names[version] = map[string]*node{}
		for name, child := range names {
			c.names[version][name] = copies.of(child)
		}
	}
	return c
}
