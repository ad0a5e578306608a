package rdb

import (
	"bytes"
	"maps"

	"vermilion/internal/storage/listpack"
)

// templates are the names of fields that many hashes have in common, by the number that a file gives them. Redis 8.10
// writes each set of names once, and with the hashes only its number and their values. To a Visitor these are hashes
// like all others.
type templates map[uint64][][]byte

// template reads a set of names, which stands before all hashes that refer to it.
func (r *Reader) template() error {
	r.doing = DoingReadLen
	s := &r.dec.src
	id, err := s.count()
	if err != nil {
		return err
	}
	names, err := s.names()
	if err != nil {
		return err
	}
	if r.rec.templates != nil { // records that were handed out may be decoded right now
		r.rec.templates, s.templates = nil, maps.Clone(s.templates)
	}
	if s.templates == nil {
		s.templates = templates{}
	}
	s.templates[id] = names
	return nil
}

// names reads a number of names and keeps them.
func (s *source) names() (names [][]byte, err error) {
	var scratch []byte
	err = s.skipEach(func() error {
		name, err := s.str(&scratch)
		names = append(names, bytes.Clone(name))
		return err
	})
	if err == nil && len(names) == 0 {
		err = s.fail(ReasonTemplate)
	}
	return names, err
}

// templateNames reads the names of a hash's fields: as a listpack or one by one, or the number of a template.
func (s *source) templateNames(t Type) ([][]byte, error) {
	const packed, each = 0, 1
	kind, err := s.count()
	switch {
	case err != nil:
		return nil, err
	case t == TypeHashTemplateRef:
		return s.templateOf(kind)
	case kind == each:
		return s.names()
	case kind != packed:
		return nil, s.fail(ReasonTemplate)
	}
	var scratch []byte
	pack, err := s.str(&scratch)
	if err != nil {
		return nil, err
	}
	names, ok := packElementTexts(pack)
	if !ok {
		return nil, s.fail(ReasonTemplate)
	}
	return names, nil
}

func (s *source) templateOf(id uint64) ([][]byte, error) {
	names := s.templates[id]
	if names == nil {
		return nil, s.fail(ReasonTemplate)
	}
	return names, nil
}

// packElementTexts are copies of the elements of a listpack. It says false if that is none, or empty.
func packElementTexts(pack []byte) (texts [][]byte, ok bool) {
	if ok, empty := checkPack(pack, true); !ok || empty {
		return nil, false
	}
	var digits [20]byte
	for pos := listpack.First(pack); pos != listpack.End; pos = listpack.Next(pack, pos) {
		texts = append(texts, bytes.Clone(listpack.GetBytes(pack, pos, digits[:])))
	}
	return texts, true
}

// templateHash decodes a hash whose names are apart from its values. These are a listpack, which begins with the number
// of the template, or follow each other.
func (d *Decoder) templateHash(t Type, v Visitor) error {
	var names [][]byte
	var err error
	if t != TypeHashPackTemplateRef {
		if names, err = d.src.templateNames(t); err != nil {
			return err
		}
	}
	if t == TypeHashTemplate || t == TypeHashTemplateRef {
		return d.templateFields(names, v, d.str)
	}
	pack, err := d.blob()
	if err != nil {
		return err
	}
	texts, ok := packElementTexts(pack)
	if !ok {
		return d.src.fail(ReasonHashListpack)
	}
	if names == nil {
		id, _ := listpack.Int(pack, listpack.First(pack))
		if names, err = d.src.templateOf(uint64(id)); err != nil {
			return err
		}
	}
	texts = texts[1:]
	if len(texts) != len(names) {
		return d.src.fail(ReasonHashListpack)
	}
	return d.templateFields(names, v, func() (value []byte, err error) {
		value, texts = texts[0], texts[1:]
		return value, nil
	})
}

func (d *Decoder) templateFields(names [][]byte, v Visitor, next func() ([]byte, error)) error {
	if err := v.Elements(len(names)); err != nil {
		return err
	}
	for _, name := range names {
		value, err := next()
		if err != nil {
			return err
		}
		if err := v.Field(name, value, 0); err != nil {
			return err
		}
	}
	return nil
}

// skipTemplateHash passes over such a hash.
func (s *source) skipTemplateHash(t Type) error {
	if t == TypeHashPackTemplateRef {
		return s.skipString()
	}
	names, err := s.templateNames(t)
	if err != nil {
		return err
	}
	if t == TypeHashPackTemplate {
		return s.skipString()
	}
	for range names {
		if err := s.skipString(); err != nil {
			return err
		}
	}
	return nil
}
