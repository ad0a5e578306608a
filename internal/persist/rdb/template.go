package rdb

import (
	"bytes"
	"maps"

	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/listpack"
)

// templates maps template IDs to hash templates. A template is a list of field names that several hashes share. Redis
// 8.10 writes each template once, and then stores each hash as a template ID and the values. The decoder combines names
// and values again, so a Visitor receives ordinary hashes.
type templates map[uint64][][]byte

// template reads a template definition, which precedes all hashes that refer to it.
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
	// an earlier record shares the map and may still be decoded by another goroutine, so modify a copy
	if r.rec.templates != nil {
		r.rec.templates, s.templates = nil, maps.Clone(s.templates)
	}
	if s.templates == nil {
		s.templates = templates{}
	}
	s.templates[id] = names
	return nil
}

// names reads a count followed by that many names, and returns copies of the names.
func (s *source) names() (names [][]byte, err error) {
	var scratch offheap.Buffer
	defer scratch.Free()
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

// templateNames reads the field names of a hash, which are stored as a listpack, as an array, or as a template ID.
func (s *source) templateNames(t Type) ([][]byte, error) {
	const asListpack, asArray = 0, 1
	kind, err := s.count()
	switch {
	case err != nil:
		return nil, err
	case t == TypeHashTemplateRef:
		return s.templateOf(kind)
	case kind == asArray:
		return s.names()
	case kind != asListpack:
		return nil, s.fail(ReasonTemplate)
	}
	var scratch offheap.Buffer
	defer scratch.Free()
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

// packElementTexts returns copies of the elements of a listpack. ok is false if the listpack is invalid or empty.
func packElementTexts(pack []byte) (texts [][]byte, ok bool) {
	if ok, empty := checkListpack(pack); !ok || empty {
		return nil, false
	}
	var digits [20]byte
	for pos := listpack.First(pack); pos != listpack.End; pos = listpack.Next(pack, pos) {
		texts = append(texts, bytes.Clone(listpack.GetBytes(pack, pos, digits[:])))
	}
	return texts, true
}

// templateHash decodes a hash whose field names are stored separately from its values. The values are either
// consecutive strings, or a listpack whose first element is the template ID.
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
	pack, err := d.pack()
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

// skipTemplateHash skips a hash of the form that templateHash decodes.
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
