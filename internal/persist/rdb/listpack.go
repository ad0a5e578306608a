package rdb

import (
	"bytes"
	"errors"
	"math"

	"vermilion/internal/base/num"
	"vermilion/internal/storage/listpack"
)

// pack is like blob for a listpack, which it gives the backlens that package listpack expects.
func (d *Decoder) pack() ([]byte, error) {
	b, err := d.blob()
	return listpack.WidenBacklens(b), err
}

// checkListpack reports whether b is a valid listpack and whether it is empty.
func checkListpack(b []byte) (ok, empty bool) {
	if listpack.Validate(b, true) != nil {
		return false, false
	}
	return true, listpack.IsEmpty(b)
}

// errListpackDuplicate is attached to the error for a listpack with duplicate elements. Redis reports duplicates and
// malformed listpacks with the same message, so the Reason alone cannot distinguish the two.
var errListpackDuplicate = errors.New("listpack with dup elements")

// checkTuples checks that b is a non-empty listpack that consists of tuples of tupleSize elements each, and that no two
// tuples have the same first element. If b is invalid, the returned error has the reason r.
func (d *Decoder) checkTuples(b []byte, tupleSize int, r Reason) error {
	ok, empty := checkListpack(b)
	switch {
	case !ok:
		return d.src.fail(r)
	case empty:
		return d.src.fail(ReasonEmptyKey)
	}
	if listpack.NumElements(b)%tupleSize != 0 {
		return d.src.fail(r)
	}
	if !d.names.Distinct(b, tupleSize-1) {
		e := d.src.fail(r)
		e.Err = errListpackDuplicate
		return e
	}
	return nil
}

func (d *Decoder) hashListpack(v Visitor) error {
	b, err := d.pack()
	if err != nil {
		return err
	}
	if err := d.checkTuples(b, 2, ReasonHashListpack); err != nil {
		return err
	}
	return v.Listpack(b)
}

// hashPackTTL decodes a listpack of (field, value, expiry) tuples, where an expiry of 0 means none.
func (d *Decoder) hashPackTTL(t Type, v Visitor) error {
	if t == TypeHashPackTTL {
		if _, err := d.src.uint64(); err != nil { // skip the earliest expiry time, which is redundant
			return err
		}
	}
	b, err := d.pack()
	if err != nil {
		return err
	}
	if err := d.checkTuples(b, 3, ReasonHashListpack); err != nil {
		return err
	}
	ordered, ok := checkExpiries(b)
	switch {
	case !ok, !ordered && d.strict:
		return d.src.fail(ReasonHashListpack)
	case ordered:
		return v.ExpiringPack(b)
	}
	if err := v.Elements(listpack.NumElements(b) / 3); err != nil {
		return err
	}
	return EachExpiring(b, v.Field)
}

// checkExpiries checks the expiry times in a valid listpack of hash fields. It reports whether the times are in
// ascending order, and whether they are all in range.
func checkExpiries(b []byte) (ordered, ok bool) {
	ordered, last := true, uint64(0)
	for pos := listpack.First(b); pos != listpack.End; pos = listpack.Next(b, pos) {
		pos = listpack.Next(b, listpack.Next(b, pos))
		ms, ok := listpack.Int(b, pos)
		if !ok || ms < 0 || ms > hashExpireMax {
			return false, false
		}
		next := uint64(ms) - 1 // subtracting 1 makes 0 (no expiry) wrap around to the largest value, so it sorts last
		ordered = ordered && next >= last
		last = next
	}
	return ordered, true
}

// EachExpiring calls fn for each field of a listpack that was passed to Visitor.ExpiringPack.
func EachExpiring(pack []byte, fn func(name, value []byte, expireMs int64) error) error {
	var scratch [2][20]byte
	for pos := listpack.First(pack); pos != listpack.End; pos = listpack.Next(pack, pos) {
		name := listpack.GetBytes(pack, pos, scratch[0][:])
		pos = listpack.Next(pack, pos)
		value := listpack.GetBytes(pack, pos, scratch[1][:])
		pos = listpack.Next(pack, pos)
		ms, _ := listpack.Int(pack, pos)
		if err := fn(name, value, ms); err != nil {
			return err
		}
	}
	return nil
}

// setPackTTL decodes the earliest expiry time, followed by a listpack of (member, expiry) pairs.
func (d *Decoder) setPackTTL(v Visitor) error {
	if _, err := d.src.uint64(); err != nil {
		return err
	}
	b, err := d.pack()
	if err != nil {
		return err
	}
	if err := d.checkTuples(b, 2, ReasonSetListpack); err != nil {
		return err
	}
	if err := v.Elements(listpack.NumElements(b) / 2); err != nil {
		return err
	}
	var scratch [20]byte
	for pos := listpack.First(b); pos != listpack.End; pos = listpack.Next(b, pos) {
		member := listpack.GetBytes(b, pos, scratch[:])
		pos = listpack.Next(b, pos)
		ms, ok := listpack.Int(b, pos)
		if !ok || ms < 0 || ms > hashExpireMax {
			return d.src.fail(ReasonSetListpack)
		}
		if err := v.Field(member, nil, ms); err != nil {
			return err
		}
	}
	return nil
}

func (d *Decoder) setListpack(v Visitor) error {
	b, err := d.pack()
	if err != nil {
		return err
	}
	if err := d.checkTuples(b, 1, ReasonSetListpack); err != nil {
		return err
	}
	return v.Listpack(b)
}

// zsetListpack passes a sorted set to v as a listpack. Redis does not check the order of the members, so they may be
// unsorted. In that case, zsetListpack passes them to v one by one, so that v can sort them.
func (d *Decoder) zsetListpack(v Visitor) error {
	b, err := d.pack()
	if err != nil {
		return err
	}
	if err := d.checkTuples(b, 2, ReasonZSetListpack); err != nil {
		return err
	}
	ordered, err := d.checkScores(b, nil)
	if err != nil {
		return err
	}
	if ordered {
		return v.Listpack(b)
	}
	if err := v.Elements(listpack.NumElements(b) / 2); err != nil {
		return err
	}
	_, err = d.checkScores(b, v)
	return err
}

// checkScores validates the scores in the well-formed listpack b and reports whether the members are in order. If v is
// not nil, checkScores also passes each member to v.
func (d *Decoder) checkScores(b []byte, v Visitor) (ordered bool, err error) {
	var texts [2][20]byte
	var last []byte
	lastScore, bufIndex := math.Inf(-1), 0
	ordered = true
	for pos := listpack.First(b); pos != listpack.End; pos = listpack.Next(b, pos) {
		member := listpack.GetBytes(b, pos, texts[bufIndex][:])
		pos = listpack.Next(b, pos)
		score, ok := packScore(b, pos)
		if !ok {
			return false, d.src.fail(ReasonZSetListpack)
		}
		if v != nil {
			if err := v.Member(member, score); err != nil {
				return false, err
			}
		}
		if score < lastScore || (score == lastScore && last != nil && bytes.Compare(last, member) > 0) {
			ordered = false
		}
		last = member
		lastScore = score
		bufIndex = 1 - bufIndex
	}
	return ordered, nil
}

// packScore parses the listpack element at pos as a score.
func packScore(b []byte, pos int) (f float64, ok bool) {
	str, n, isInt := listpack.Get(b, pos)
	if isInt {
		return float64(n), true
	}
	return num.ParseFloat(str)
}
