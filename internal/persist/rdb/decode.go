package rdb

import (
	"encoding/binary"
	"errors"
	"math"
	"strconv"

	"vermilion/internal/base/num"
	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/intset"
	"vermilion/internal/storage/listpack"
)

// Decoder decodes RDB values. It reuses memory between values and is not safe for concurrent use. The zero value is
// ready to use.
type Decoder struct {
	// MaxBitmapLen is the maximum length in bytes of a string that is stored as a compressed bitmap (TypeBitmap). A
	// limit is needed because a few bytes of such input can expand to a huge string. 0 means the limit of SETBIT.
	MaxBitmapLen int
	// KeepEntriesRead disables the repair of a consumer group that has read more entries than its stream has added. It
	// is for data that must stay equal to another server's.
	KeepEntriesRead bool
	// Sanitized counts the validated blobs (listpacks and intsets).
	Sanitized int64

	// strict is set for RESTORE payloads. It rejects certain defects that are tolerated in files, as Redis does.
	strict bool

	src   source
	texts [2]offheap.Buffer // scratch for two strings at a time
	saved []byte            // copy of a string that must outlive the next read
	names listpack.Index
}

// scratchMax is the largest capacity of a scratch buffer that is kept between values.
const scratchMax = 1 << 20

// Record decodes the value of a record obtained from Reader.Next or from a Batch.
func (d *Decoder) Record(r *Record, v Visitor) error {
	d.src.reset(r.Raw, r.ValueAt)
	d.src.templates = r.templates
	err := d.value(r.Type, v)
	if err == nil && d.src.pos != len(d.src.buf) {
		err = d.src.fail(ReasonTrailing)
	}
	return r.annotate(err)
}

// value decodes the value at the current position.
func (d *Decoder) value(t Type, v Visitor) error {
	defer d.freeTexts()
	var err error
	switch t.Kind() {
	case KindString:
		if t == TypeBitmap {
			err = d.bitmap(v)
		} else {
			err = d.text(v)
		}
	case KindList:
		err = d.list(t, v)
	case KindSet:
		err = d.set(t, v)
	case KindZSet:
		err = d.zset(t, v)
	case KindHash:
		err = d.hash(t, v)
	case KindStream:
		err = d.stream(t, v)
	case KindArray:
		err = d.array(v)
	case KindModule:
		err = d.module(t, v)
	}
	if err == nil {
		return nil
	}
	return d.asError(t, err)
}

// freeTexts releases the memory of long strings.
func (d *Decoder) freeTexts() {
	d.texts[0].Free()
	d.texts[1].Free()
}

// asError converts err into an *Error if it is a Reason or ErrDuplicate from a Visitor. Other errors are returned
// unchanged.
func (d *Decoder) asError(t Type, err error) error {
	if _, ok := errors.AsType[*Error](err); ok {
		return err
	}
	if r, ok := err.(Reason); ok {
		return d.src.fail(r)
	}
	if errors.Is(err, ErrDuplicate) {
		return d.src.fail(duplicateReason(t))
	}
	return err
}

// duplicateReason returns the Reason that Redis reports for a duplicate element in a value of type t.
func duplicateReason(t Type) Reason {
	switch t {
	case TypeHashZiplist:
		return ReasonHashZiplist
	case TypeHashZipmap:
		return ReasonZipmapDuplicate
	case TypeHashListpack, TypeHashPackTTL, TypeHashPackTTLPreGA:
		return ReasonHashListpack
	case TypeZSetZiplist:
		return ReasonZSetZiplist
	case TypeZSetListpack:
		return ReasonZSetListpack
	case TypeSetListpack:
		return ReasonSetListpack
	}
	switch t.Kind() {
	case KindHash:
		return ReasonDuplicateField
	case KindZSet:
		return ReasonDuplicateZSetMember
	}
	return ReasonDuplicateMember
}

// str returns the next string. It is valid until the next call.
func (d *Decoder) str() ([]byte, error) { return d.src.str(&d.texts[0]) }

// blob is like str for a listpack or intset. It also updates Sanitized.
func (d *Decoder) blob() ([]byte, error) {
	b, err := d.str()
	if err == nil {
		d.Sanitized++
	}
	return b, err
}

// keep returns the string that has just been read with the given scratch buffer, in a place where it stays valid until
// that buffer is used again. Further reads may overwrite the window, but a long string is not in the window.
func (d *Decoder) keep(b []byte, scratch *offheap.Buffer) []byte {
	if d.src.in == nil || len(b) > windowSize {
		return b
	}
	return append(scratch.Reserve(len(b)), b...)
}

// pair returns the next two strings, both valid until the next call.
func (d *Decoder) pair() (a, b []byte, err error) {
	if a, err = d.str(); err != nil {
		return nil, nil, err
	}
	a = d.keep(a, &d.texts[0])
	b, err = d.src.str(&d.texts[1])
	return a, b, err
}

// elements reads an element count and passes it to v.Elements.
func (d *Decoder) elements(t Type, v Visitor) (n uint64, err error) {
	if n, err = d.src.count(); err != nil {
		return 0, err
	}
	if n == 0 {
		return 0, d.src.fail(ReasonEmptyKey)
	}
	if n >= elementsMax && t.Kind() != KindList {
		return 0, d.src.failText(ReasonTooMany, strconv.FormatUint(n, 10))
	}
	return n, v.Elements(d.hint(n))
}

// hint returns the element count to preallocate for. n comes from untrusted input, so hint limits it to the number of
// available input bytes; each element takes at least one byte.
func (d *Decoder) hint(n uint64) int {
	limit := uint64(len(d.src.buf) - d.src.pos)
	if d.src.in != nil {
		limit = max(limit, windowSize)
	}
	return int(min(n, limit))
}

func (d *Decoder) text(v Visitor) error {
	b, err := d.str()
	if err != nil {
		return err
	}
	return v.Text(b)
}

func (d *Decoder) list(t Type, v Visitor) error {
	switch t {
	case TypeList:
		return d.visitElements(t, v)
	case TypeListZiplist:
		n, err := d.ziplistElements(v, ReasonListZiplist)
		if err == nil && n == 0 {
			err = d.src.fail(ReasonEmptyKey)
		}
		return err
	}
	nodes, err := d.src.count()
	if err != nil {
		return err
	}
	elements := 0
	for ; nodes > 0; nodes-- {
		n := 0
		if t == TypeQuicklist {
			n, err = d.ziplistElements(v, ReasonQuicklistZiplist)
		} else {
			n, err = d.node(v)
		}
		if err != nil {
			return err
		}
		elements += n
	}
	if elements == 0 {
		return d.src.fail(ReasonEmptyKey)
	}
	return nil
}

// visitElements passes the elements of a list or the members of a set to v.
func (d *Decoder) visitElements(t Type, v Visitor) error {
	n, err := d.elements(t, v)
	if err != nil {
		return err
	}
	for ; n > 0; n-- {
		b, err := d.str()
		if err != nil {
			return err
		}
		if err := v.Element(b); err != nil {
			return err
		}
	}
	return nil
}

// node passes one node of a TypeQuicklist2 to v. n is 0 if the node is empty and 1 otherwise.
func (d *Decoder) node(v Visitor) (n int, err error) {
	container, err := d.src.count()
	if err != nil {
		return 0, err
	}
	if container != nodePlain && container != nodePacked {
		return 0, d.src.fail(ReasonQuicklist)
	}
	b, err := d.str()
	if err != nil {
		return 0, err
	}
	if len(b) == 0 {
		return 0, d.src.fail(ReasonEmptyNode)
	}
	if container == nodePlain {
		return 1, v.Element(b)
	}
	d.Sanitized++
	b = listpack.WidenBacklens(b)
	ok, empty := checkListpack(b)
	if !ok {
		return 0, d.src.fail(ReasonListpack)
	}
	if empty {
		return 0, nil
	}
	return 1, v.Listpack(b)
}

func (d *Decoder) set(t Type, v Visitor) error {
	switch t {
	case TypeSetIntset:
		b, err := d.blob()
		if err != nil {
			return err
		}
		if intset.Validate(b, true) != nil {
			return d.src.fail(ReasonIntset)
		}
		return v.Intset(b)
	case TypeSetListpack:
		return d.setListpack(v)
	case TypeSetPackTTL:
		return d.setPackTTL(v)
	case TypeSetTTL:
		return d.elementsTTL(t, v)
	}
	return d.visitElements(t, v)
}

func (d *Decoder) zset(t Type, v Visitor) error {
	switch t {
	case TypeZSetListpack:
		return d.zsetListpack(v)
	case TypeZSetZiplist:
		return d.zsetZiplist(v)
	}
	n, err := d.elements(t, v)
	if err != nil {
		return err
	}
	for ; n > 0; n-- {
		member, err := d.str()
		if err != nil {
			return err
		}
		member = d.keep(member, &d.texts[0])
		score, err := d.score(t)
		if err != nil {
			return err
		}
		if math.IsNaN(score) {
			return d.src.fail(ReasonNaN)
		}
		if err := v.Member(member, score); err != nil {
			return err
		}
	}
	return nil
}

// score reads the next score of a TypeZSet or TypeZSet2 value.
func (d *Decoder) score(t Type) (float64, error) {
	if t == TypeZSet2 {
		bits, err := d.src.uint64()
		return math.Float64frombits(bits), err
	}
	n, err := d.src.byte()
	if err != nil {
		return 0, err
	}
	switch n {
	case scoreNaN:
		return math.NaN(), nil
	case scoreInf:
		return math.Inf(1), nil
	case scoreNegInf:
		return math.Inf(-1), nil
	}
	text, err := d.src.take(uint64(n))
	if err != nil {
		return 0, err
	}
	f, ok := num.ParseFloat(text)
	if !ok {
		return 0, d.src.fail(ReasonScore)
	}
	return f, nil
}

func (d *Decoder) hash(t Type, v Visitor) error {
	switch t {
	case TypeHashListpack:
		return d.hashListpack(v)
	case TypeHashPackTTL, TypeHashPackTTLPreGA:
		return d.hashPackTTL(t, v)
	case TypeHashZiplist:
		return d.hashZiplist(v)
	case TypeHashZipmap:
		return d.hashZipmap(v)
	case TypeHashTTL, TypeHashTTLPreGA:
		return d.elementsTTL(t, v)
	case TypeHashTemplate, TypeHashTemplateRef, TypeHashPackTemplate, TypeHashPackTemplateRef:
		return d.templateHash(t, v)
	}
	n, err := d.elements(t, v)
	if err != nil {
		return err
	}
	for ; n > 0; n-- {
		name, value, err := d.pair()
		if err != nil {
			return err
		}
		expire := int64(0)
		if t == TypeHashValkey2 {
			value = d.keep(value, &d.texts[1])
			if expire, err = d.valkeyExpire(); err != nil {
				return err
			}
		}
		if err := v.Field(name, value, expire); err != nil {
			return err
		}
	}
	return nil
}

// valkeyExpire reads the expiry time that follows a field and its value in TypeHashValkey2, where -1 means no expiry.
// Valkey has no upper limit for the time, so it is capped at the latest time that Redis accepts from a client.
func (d *Decoder) valkeyExpire() (int64, error) {
	u, err := d.src.uint64()
	return min(max(int64(u), 0), hashExpireClientMax), err
}

// elementsTTL decodes a hash stored as (expiry, field, value) tuples, or a set stored as (expiry, member) pairs. An
// expiry of 0 means no expiry. Except in TypeHashTTLPreGA, the elements are preceded by their earliest expiry time, and
// each expiry is stored as (expiry - earliest + 1).
func (d *Decoder) elementsTTL(t Type, v Visitor) error {
	minExpiry := uint64(1)
	if t != TypeHashTTLPreGA {
		u, err := d.src.uint64()
		if err != nil {
			return err
		}
		if u > hashExpireMax+1 {
			return d.src.failText(ReasonFieldExpire, strconv.FormatUint(u, 10))
		}
		minExpiry = u
	}
	n, err := d.elements(t, v)
	if err != nil {
		return err
	}
	for ; n > 0; n-- {
		expire, err := d.src.number()
		if err != nil {
			return err
		}
		if expire != 0 {
			expire += minExpiry - 1
		}
		if expire > hashExpireMax {
			return d.src.failText(ReasonFieldExpire, strconv.FormatUint(expire, 10))
		}
		var name, value []byte
		if t == TypeSetTTL {
			name, err = d.str()
		} else {
			name, value, err = d.pair()
		}
		if err != nil {
			return err
		}
		if err := v.Field(name, value, int64(expire)); err != nil {
			return err
		}
	}
	return nil
}

// streamID reads a 16-byte stream ID.
func (d *Decoder) streamID() (StreamID, error) {
	b, err := d.src.take(16)
	if err != nil {
		return StreamID{}, err
	}
	return idOf(b), nil
}

func idOf(b []byte) StreamID {
	return StreamID{Ms: binary.BigEndian.Uint64(b), Seq: binary.BigEndian.Uint64(b[8:])}
}
