package keyspace

import "testing"

// Memory fills up with a new kind of value while the trainer is pausing.
func TestTrainingPrecedesEviction(t *testing.T) {
	const old, added = 6000, 1000
	c := newCompressing(t)
	c.fill(0, old, customer)
	c.settle()
	trainer := c.s.compression.codec.Load().trainer
	for text := noise(0); !trainer.Observe(text, len(text)); {
	}
	c.s.compression.train(nil) // finds nothing better, and starts a pause
	before := c.s.LiveMemory()
	c.fill(old, old+added, kind(2))
	c.w.Enter()
	defer c.w.Leave()
	fits := func(limit int64) bool {
		return c.s.CompressToFit(c.w, func() int64 { return c.s.LiveMemory() - limit })
	}
	if !fits(before + added*500) { // the new values shrink that far only with a dictionary of their own
		t.Error("keys would be evicted")
	}
	if fits(1) || c.s.CanCompressMore() {
		t.Error("eviction can never begin")
	}
}
