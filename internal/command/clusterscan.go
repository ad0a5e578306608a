package command

import (
	"bytes"
	"fmt"
	"strings"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/num"
	"vermilion/internal/net/resp"
)

// ClusterScan implements CLUSTERSCAN cursor [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot]. It scans the hash
// slots in order, across all nodes. last returns the end of the run of consecutive slots that starts at slot and
// belongs to one node.
//
// The initial and final cursors are "0". All other cursors have the form
//
//	node fingerprint - {hash tag of the slot} - position in the slot << 14 | slot
//
// The hash tag makes the cursor hash to its slot, so clients route the next call to the right node. A position is
// meaningful only on the node that produced it; any other node restarts the slot.
func ClusterScan(c *Ctx, last func(slot int) int) {
	o, ok := c.scanOptions(2, true)
	if !ok {
		return
	}
	if o.typeName != nil && !isTypeName(o.typeName) {
		c.Error(fmt.Sprintf("ERR unknown type name '%s'", o.typeName))
		return
	}
	matched := -1 // the only slot that the pattern can match, or -1
	if o.filter {
		matched = patternSlot(o.pattern)
	}
	nothing := o.slot >= 0 && matched >= 0 && o.slot != matched
	if string(c.Args[1]) == "0" {
		c.skipToSlot(max(o.slot, matched, 0), nothing)
		return
	}
	slot, place, ok := c.slotCursor(c.Args[1])
	switch {
	case !ok:
		c.Error("ERR Invalid cursor")
		return
	case o.slot >= 0 && slot != o.slot:
		c.Error("ERR Cursor slot mismatch with SLOT argument")
		return
	case matched >= 0 && slot != matched:
		c.skipToSlot(matched, nothing || matched < slot)
		return
	}
	end, one := slot, o.slot >= 0 || matched >= 0
	if !one {
		end = last(slot)
	}
	keys := keyScan{c: c, o: o, mark: c.Mark()}
	slot, place = c.DB.ScanSlots(c.W, slot, end, place, min(o.count, maxScanCount), keys.visit)
	keys.expire()
	cursor := "0"
	switch {
	case slot <= end:
		cursor = fmt.Sprintf("%s-{%s}-%d", c.scanMark(), crc.SlotTag(slot), place<<14|uint64(slot))
	case !one && slot < crc.Slots:
		cursor = "0-{" + crc.SlotTag(slot) + "}-0"
	}
	head := resp.AppendArray(resp.AppendBulkString(resp.AppendArray(nil, 2), cursor), keys.n)
	c.Insert(keys.mark, head)
}

// skipToSlot replies with no keys and with the cursor for the start of slot, or with the final cursor if done is true.
func (c *Ctx) skipToSlot(slot int, over bool) {
	c.Array(2)
	if over {
		c.BulkString("0")
	} else {
		c.BulkString("0-{" + crc.SlotTag(slot) + "}-0")
	}
	c.Array(0)
}

// parseSlotCursor parses a CLUSTERSCAN cursor other than "0".
func (c *Ctx) slotCursor(text []byte) (slot int, place uint64, ok bool) {
	mark, rest, _ := bytes.Cut(text, []byte("-"))
	tag, number, ok := bytes.Cut(rest, []byte("-"))
	if !ok {
		return 0, 0, false
	}
	place, ok = num.ParseUint(number)
	place >>= 14
	if string(mark) != c.scanMark() {
		place = 0
	}
	return crc.Slot(tag), place, ok
}

// scanFingerprint returns the six characters that identify this process in its cursors. None of them is a cursor
// delimiter.
func (c *Ctx) scanMark() string {
	var mark strings.Builder
	for shift := 30; shift >= 0; shift -= 6 {
		mark.WriteByte('0' + byte(c.W.Space().Fingerprint()>>shift&63))
	}
	return mark.String()
}
