package command

import (
	"bytes"
	"fmt"
	"strings"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/num"
	"vermilion/internal/net/resp"
)

// ClusterScan is CLUSTERSCAN cursor [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot], on a node of a cluster. It
// walks over the slots in their order, from node to node. last returns the last of the slots that come directly behind
// a slot and belong to the same node.
//
// The first cursor and the one at the end are 0, all others
//
//	mark of the node - {tag of the slot} - place in the slot << 14 | slot
//
// which by the tag is a key of the slot: so clients find the node to ask. Another node than the one that made the
// cursor begins again with the slot, because a place means nothing there.
func ClusterScan(c *Ctx, last func(slot int) int) {
	o, ok := c.scanOptions(2, true)
	if !ok {
		return
	}
	if o.typeName != nil && !isTypeName(o.typeName) {
		c.Error(fmt.Sprintf("ERR unknown type name '%s'", o.typeName))
		return
	}
	matched := -1 // the only slot whose keys can match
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

// skipToSlot replies no keys and the cursor with which a slot begins, or that the walk is over.
func (c *Ctx) skipToSlot(slot int, over bool) {
	c.Array(2)
	if over {
		c.BulkString("0")
	} else {
		c.BulkString("0-{" + crc.SlotTag(slot) + "}-0")
	}
	c.Array(0)
}

// slotCursor reads a cursor of CLUSTERSCAN other than 0.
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

// scanMark is what this process marks its cursors with: six characters, none of which means anything in a cursor.
func (c *Ctx) scanMark() string {
	var mark strings.Builder
	for shift := 30; shift >= 0; shift -= 6 {
		mark.WriteByte('0' + byte(c.W.Space().Fingerprint()>>shift&63))
	}
	return mark.String()
}
