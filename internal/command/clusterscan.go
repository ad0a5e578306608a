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
// slots in order, across all nodes. rangeEnd(slot) must return the last slot of the contiguous range that starts at
// slot and belongs to a single node.
//
// The initial and final cursors are "0". All other cursors have the form
//
//	<fingerprint>-{<hash tag of the slot>}-<number>
//
// where number is position<<14 | slot, and position is the scan position within the slot. The hash tag makes the cursor
// hash to its slot, so clients route the next call to the right node. A position is meaningful only in the server
// process that produced it, so the cursor includes a fingerprint of that process. If another process receives the
// cursor, it ignores the position and scans the slot from the beginning.
func ClusterScan(c *Ctx, rangeEnd func(slot int) int) {
	o, ok := c.parseScanOptions(2, true)
	if !ok {
		return
	}
	if o.typeName != nil && !isTypeName(o.typeName) {
		c.Error(fmt.Sprintf("ERR unknown type name '%s'", o.typeName))
		return
	}
	matchSlot := -1 // the only slot that the pattern can match, or -1
	if o.filter {
		matchSlot = crc.PatternSlot(o.pattern)
	}
	noMatch := o.slot >= 0 && matchSlot >= 0 && o.slot != matchSlot
	if string(c.Args[1]) == "0" {
		c.skipToSlot(max(o.slot, matchSlot, 0), noMatch)
		return
	}
	slot, position, ok := c.parseSlotCursor(c.Args[1])
	switch {
	case !ok:
		c.Error("ERR Invalid cursor")
		return
	case o.slot >= 0 && slot != o.slot:
		c.Error("ERR Cursor slot mismatch with SLOT argument")
		return
	case matchSlot >= 0 && slot != matchSlot:
		c.skipToSlot(matchSlot, noMatch || matchSlot < slot)
		return
	}
	end, singleSlot := slot, o.slot >= 0 || matchSlot >= 0
	if !singleSlot {
		end = rangeEnd(slot)
	}
	keys := keyScan{c: c, o: o, mark: c.Mark(), limited: !c.SeesAllKeys()}
	slot, position = c.DB.ScanSlots(c.W, slot, end, position, min(o.count, maxScanCount), keys.visit)
	keys.expire()
	cursor := "0"
	switch {
	case slot <= end:
		cursor = fmt.Sprintf("%s-{%s}-%d", c.scanFingerprint(), crc.SlotTag(slot), position<<14|uint64(slot))
	case !singleSlot && slot < crc.Slots:
		cursor = "0-{" + crc.SlotTag(slot) + "}-0"
	}
	head := resp.AppendArray(resp.AppendBulkString(resp.AppendArray(nil, 2), cursor), keys.n)
	c.Insert(keys.mark, head)
}

// skipToSlot replies with no keys and with the cursor for the start of slot, or with the final cursor if done is true.
func (c *Ctx) skipToSlot(slot int, done bool) {
	c.Array(2)
	if done {
		c.BulkString("0")
	} else {
		c.BulkString("0-{" + crc.SlotTag(slot) + "}-0")
	}
	c.Array(0)
}

// parseSlotCursor parses a CLUSTERSCAN cursor other than "0".
func (c *Ctx) parseSlotCursor(text []byte) (slot int, position uint64, ok bool) {
	fingerprint, rest, _ := bytes.Cut(text, []byte("-"))
	tag, number, ok := bytes.Cut(rest, []byte("-"))
	if !ok {
		return 0, 0, false
	}
	position, ok = num.ParseUint(number)
	position >>= 14
	if string(fingerprint) != c.scanFingerprint() {
		position = 0
	}
	return crc.Slot(tag), position, ok
}

// scanFingerprint returns the six characters that identify this process in its cursors. They never include the cursor's
// delimiters "-", "{" and "}".
func (c *Ctx) scanFingerprint() string {
	var fingerprint strings.Builder
	for shift := 30; shift >= 0; shift -= 6 {
		fingerprint.WriteByte('0' + byte(c.W.Space().Fingerprint()>>shift&63))
	}
	return fingerprint.String()
}
