package command

import (
	"vermilion/internal/base/crc"
	"vermilion/internal/base/glob"
	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
	"vermilion/internal/storage/entry"
)

var clusterscanRow = cmdtable.Lookup([]byte("clusterscan"))

// scanOptions holds the options of SCAN, HSCAN, SSCAN, ZSCAN and CLUSTERSCAN.
type scanOptions struct {
	count     int    // COUNT: the number of elements to examine, at least 1
	filter    bool   // MATCH was given with a pattern other than *
	pattern   []byte // MATCH
	typeName  []byte // TYPE, for SCAN and CLUSTERSCAN; nil if not given
	slot      int    // SLOT, for CLUSTERSCAN; -1 if not given
	namesOnly bool   // NOVALUES for HSCAN, or NOSCORES for ZSCAN
	complete  bool   // COMPLETE, for SCAN: fail rather than leave out keys that the user may not see
}

// matches reports whether name passes the MATCH filter.
func (o *scanOptions) matches(name []byte) bool {
	return !o.filter || glob.Match(o.pattern, name, false)
}

// parseScanOptions parses the options, starting at argument i. TYPE is accepted only if withType is true. On failure it
// replies with an error.
func (c *Ctx) parseScanOptions(i int, withType bool) (o scanOptions, ok bool) {
	o.count, o.slot = 10, -1
	for ; i < len(c.Args); i += 2 {
		switch last := i+1 == len(c.Args); {
		case c.Is(i, "novalues"):
			o.namesOnly = c.Row.Name == "hscan"
			if !o.namesOnly {
				c.Error("ERR NOVALUES option can only be used in HSCAN")
				return o, false
			}
			i--
		case c.Is(i, "noscores"):
			o.namesOnly = c.Row.Name == "zscan"
			if !o.namesOnly {
				c.Error("ERR NOSCORES option can only be used in ZSCAN")
				return o, false
			}
			i--
		case c.Is(i, "complete") && c.Row.Name == "scan":
			o.complete = true
			i--
		case last:
			c.Error(ErrSyntax)
			return o, false
		case c.Is(i, "count"):
			n, ok := c.IntArg(i + 1)
			if !ok {
				return o, false
			}
			if n < 1 {
				c.Error(ErrSyntax)
				return o, false
			}
			o.count = int(n)
		case c.Is(i, "match"):
			o.pattern = c.Args[i+1]
			o.filter = string(o.pattern) != "*"
		case withType && c.Is(i, "type"):
			o.typeName = c.Args[i+1]
			if c.likeValkey() && !isTypeName(o.typeName) {
				c.Error("ERR unknown type name '" + ErrorArg(o.typeName, len(o.typeName)) + "'")
				return o, false
			}
		case c.Row == clusterscanRow && c.Is(i, "slot"):
			if o.slot >= 0 {
				c.Error("ERR SLOT option can only be specified once")
				return o, false
			}
			n, ok := num.ParseInt(c.Args[i+1])
			if !ok || n < 0 || n >= crc.Slots {
				c.Error("ERR Invalid or out of range slot")
				return o, false
			}
			o.slot = int(n)
		default:
			c.Error(ErrSyntax)
			return o, false
		}
	}
	return o, true
}

func isTypeName(name []byte) bool {
	for t := range entry.Type(entry.NumTypes) {
		if EqualFold(name, t.String()) {
			return true
		}
	}
	return false
}

// scanCursor parses argument i as a cursor, and returns its position. On failure it replies with an error.
func (c *Ctx) scanCursor(i int) (position uint64, ok bool) {
	cursor, ok := num.ParseUint(c.Args[i])
	if !ok {
		c.Error(ErrInvalidCursor)
		return 0, false
	}
	position, ok = c.W.Space().DecodeCursor(cursor)
	if !ok {
		c.Error(ErrInvalidCursor + ": it is from another node, or this node has reloaded its data")
	}
	return position, ok
}

// scanReply completes a scan reply whose n elements have already been written, starting at offset mark of the reply
// buffer. It inserts the array headers and the next cursor before the elements.
func (c *Ctx) scanReply(mark int, position uint64, n int) {
	var text [64]byte
	head := resp.AppendArray(text[:0], 2)
	head = resp.AppendBulkInt(head, int64(c.W.Space().EncodeCursor(position)))
	head = resp.AppendArray(head, n)
	c.Insert(mark, head)
}
