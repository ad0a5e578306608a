package command

import "vermilion/internal/storage/entry"

// randomkey implements RANDOMKEY. Like the handlers in scan.go, it locks one stripe at a time.
func randomkey(c *Ctx) {
	const maxDraws = 100
	for range maxDraws {
		name, ok := c.DB.RandomKey(c.W, c.scratch[:0])
		if !ok {
			c.Null()
			return
		}
		if c.SeesKey(name) {
			c.Bulk(name)
			return
		}
	}
	// The user's keys are rare. Search for one from a random position to the end, and then from the start.
	if !c.replyWithKeyAfter(uint64(c.W.Rng.Uint32())) && !c.replyWithKeyAfter(0) {
		c.Null()
	}
}

// replyWithKeyAfter scans from a cursor until a page has keys that the user sees, and replies with a random one of
// them. It reports whether it has found any.
func (c *Ctx) replyWithKeyAfter(cursor uint64) bool {
	const pageSize = 1000
	var name []byte
	found := 0
	for more := true; more && found == 0; more = cursor != 0 {
		cursor = c.DB.Scan(c.W, cursor, pageSize, func(e entry.Entry) {
			if !c.SeesKey(e.Key()) || c.DB.Expired(c.W, e) || c.W.Space().IsHidden(e) {
				return
			}
			found++
			if c.W.Rng.IntN(found) == 0 {
				name = append(name[:0], e.Key()...)
			}
		})
	}
	if found != 0 {
		c.Bulk(name)
	}
	return found != 0
}
