package rdb

// skipValue skips a value, parsing only the lengths within it.
func (s *source) skipValue(t Type) error {
	switch t {
	case TypeList, TypeSet, TypeQuicklist:
		return s.skipEach(s.skipString)
	case TypeHash:
		return s.skipEach(s.skipPair)
	case TypeZSet:
		return s.skipEach(s.skipTextScore)
	case TypeZSet2:
		return s.skipEach(func() error { return s.skipStringAndBytes(8) })
	case TypeQuicklist2:
		return s.skipEach(s.skipQuicklistNode)
	case TypeHashPackTTL, TypeSetPackTTL:
		if err := s.skip(8); err != nil {
			return err
		}
		return s.skipString()
	case TypeHashTTL, TypeHashTTLPreGA:
		if t == TypeHashTTL {
			if err := s.skip(8); err != nil {
				return err
			}
		}
		return s.skipEach(s.skipHashFieldWithTTL)
	case TypeSetTTL:
		if err := s.skip(8); err != nil {
			return err
		}
		return s.skipEach(func() error {
			if _, err := s.number(); err != nil {
				return err
			}
			return s.skipString()
		})
	case TypeHashValkey2:
		return s.skipEach(func() error {
			if err := s.skipString(); err != nil {
				return err
			}
			return s.skipStringAndBytes(8)
		})
	case TypeBitmap:
		return s.skipQuicklistNode()
	case TypeHashTemplate, TypeHashTemplateRef, TypeHashPackTemplate, TypeHashPackTemplateRef:
		return s.skipTemplateHash(t)
	case TypeStream, TypeStream2, TypeStream3, TypeStream4, TypeStream5:
		return s.skipStream(t)
	case TypeArray:
		return s.skipArray()
	case TypeModule, TypeModule2:
		if t == TypeModule {
			return s.fail(ReasonModulePreGA)
		}
		id, err := s.number()
		if err != nil {
			return err
		}
		return s.skipModule(id)
	}
	return s.skipString() // every other type is stored as a single string, such as a listpack
}

// skipEach reads a count n and calls skipItem n times.
func (s *source) skipEach(skipItem func() error) error {
	n, err := s.count()
	for ; err == nil && n > 0; n-- {
		err = skipItem()
	}
	return err
}

func (s *source) skipPair() error {
	if err := s.skipString(); err != nil {
		return err
	}
	return s.skipString()
}

// skipStringAndBytes skips a string and the n bytes after it.
func (s *source) skipStringAndBytes(n uint64) error {
	if err := s.skipString(); err != nil {
		return err
	}
	return s.skip(n)
}

// skipTextScore skips a sorted set member and its score, which is stored as text.
func (s *source) skipTextScore() error {
	if err := s.skipString(); err != nil {
		return err
	}
	n, err := s.byte()
	if err != nil || n >= scoreNaN {
		return err
	}
	return s.skip(uint64(n))
}

// skipQuicklistNode skips a node's container type and its blob. A bitmap value has the same layout.
func (s *source) skipQuicklistNode() error {
	if _, err := s.count(); err != nil {
		return err
	}
	return s.skipString()
}

func (s *source) skipHashFieldWithTTL() error {
	if _, err := s.number(); err != nil {
		return err
	}
	return s.skipPair()
}

// skipNumbers skips n length-encoded numbers.
func (s *source) skipNumbers(n int) error {
	for range n {
		if _, err := s.number(); err != nil {
			return err
		}
	}
	return nil
}

// skipStream skips a stream's entries, metadata, consumer groups and idempotent producer state.
func (s *source) skipStream(t Type) error {
	if err := s.skipEach(s.skipPair); err != nil {
		return err
	}
	numStreamFields, numGroupFields := 3, 2
	if t != TypeStream {
		numStreamFields, numGroupFields = 8, 3
	}
	if err := s.skipNumbers(numStreamFields); err != nil {
		return err
	}
	timestampBytes := uint64(8)
	if t.hasActiveTime() {
		timestampBytes = 16
	}
	if err := s.skipEach(func() error {
		if err := s.skipString(); err != nil {
			return err
		}
		if err := s.skipNumbers(numGroupFields); err != nil {
			return err
		}
		if err := s.skipEach(s.skipPending); err != nil {
			return err
		}
		if err := s.skipEach(func() error {
			if err := s.skipStringAndBytes(timestampBytes); err != nil {
				return err
			}
			return s.skipEach(s.skipID)
		}); err != nil || t != TypeStream5 {
			return err
		}
		return s.skipEach(s.skipID)
	}); err != nil || (t != TypeStream4 && t != TypeStream5) {
		return err
	}
	return s.skipProducers()
}

func (s *source) skipID() error { return s.skip(16) }

// skipProducers skips a stream's idempotent producer (IDMP) state.
func (s *source) skipProducers() error {
	if err := s.skipNumbers(2); err != nil {
		return err
	}
	if err := s.skipEach(func() error {
		if err := s.skipString(); err != nil {
			return err
		}
		return s.skipEach(func() error {
			if err := s.skipString(); err != nil {
				return err
			}
			return s.skipNumbers(2)
		})
	}); err != nil {
		return err
	}
	return s.skipNumbers(2)
}

// skipPending skips an entry of a pending entries list: its ID, delivery time and delivery count.
func (s *source) skipPending() error {
	if err := s.skip(16 + 8); err != nil {
		return err
	}
	_, err := s.number()
	return err
}
