package migrate

import (
	"cmp"
	"errors"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/remote"
)

// copyStaged builds a value under a temporary name in the same slot, and then renames it. Clients never see a part of
// it, and neither does a later run, which would keep that part. The name depends only on the key, so such a run also
// removes what an interrupted one has left.
func (c *copier) copyStaged(to *client, db int, r *rdb.Record, readValue func(rdb.Visitor) error) error {
	name := string(r.Name)
	staged := stagedRecord(r)
	temporary, marker := string(staged.Name), siblingKey(name, "part")
	cleanUp := func() error { return to.remove(db, []string{temporary, marker}) }
	if c.keepsKeys {
		existing, err := to.findExisting(db, []string{name})
		if err != nil {
			return err
		}
		if existing[name] {
			c.report.keyExists(db, name)
			return cleanUp()
		}
	}
	accepted, err := c.copyLarge(to, db, staged, readValue, marker)
	if accepted && err == nil {
		err = c.publish(to, db, staged, name)
	}
	return cmp.Or(err, cleanUp())
}

// publish gives a staged value its name.
func (c *copier) publish(to *client, db int, staged *rdb.Record, name string) error {
	command := "RENAME"
	if c.keepsKeys {
		command = "RENAMENX"
	}
	req := to.command(name, command, string(staged.Name), name)
	reply, err := to.runRequest(db, req)
	if err == nil && c.keepsKeys && reply.Int == 0 {
		c.report.keyExists(db, name)
	}
	if !errors.Is(err, errNoKey) {
		return err
	}
	mayHaveExpired := hasElementTTLs(staged.Type) || (staged.Expire >= 0 && staged.Expire <= time.Now().UnixMilli())
	if !req.repeated && !mayHaveExpired {
		c.report.problem("%.100q was not copied: it was deleted or evicted on the way", name)
	}
	return nil
}

const errNoKey = remote.ReplyError("ERR no such key")

// isSplittableStream reports whether r is a large, buffered stream that ordinary commands recreate without loss. They
// need less memory in the target than one RESTORE, and block it for less time.
func (c *copier) isSplittableStream(r *rdb.Record) bool {
	if r.Streamed || r.Type.Kind() != rdb.KindStream || len(r.Raw) < spillSize {
		return false
	}
	w := c.newWriter(c.clients[0])
	err := w.writeStreamed(r, decoderOf(r), func() error {
		w.script.Buf, w.script.N = w.script.Buf[:0], 0
		return nil
	})
	return err == nil && w.losses == losses{}
}

// decoderOf returns the function that reads the value of a buffered record.
func decoderOf(r *rdb.Record) func(rdb.Visitor) error {
	return func(v rdb.Visitor) error { return new(rdb.Decoder).Record(r, v) }
}

// stagedRecord returns a copy of r that has the temporary name.
func stagedRecord(r *rdb.Record) *rdb.Record {
	staged := *r
	staged.Name = []byte(siblingKey(string(r.Name), "staged"))
	return &staged
}

// siblingKey returns another name in the slot of a key. It starts with the key, so that an ACL pattern allows both,
// unless braces in the key prevent that.
func siblingKey(key, purpose string) string {
	slot := crc.Slot([]byte(key))
	addition := stateKeyPrefix + purpose + "{" + crc.SlotTag(slot) + "}"
	if name := key + ":" + addition; crc.Slot([]byte(name)) == slot {
		return name
	}
	return addition + key
}
