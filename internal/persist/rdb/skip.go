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
		return s.skipEach(func() error { return s.skipThen(8) })
	case TypeQuicklist2:
		return s.skipEach(s.skipNode)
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
		return s.skipEach(s.skipExpiring)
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
			return s.skipThen(8)
		})
	case TypeBitmap:
		return s.skipNode()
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
	return s.skipString() // a string or a blob
}

// skipEach reads a count and calls one that many times.
func (s *source) skipEach(one func() error) error {
	n, err := s.count()
	for ; err == nil && n > 0; n-- {
		err = one()
	}
	return err
}

func (s *source) skipPair() error {
	if err := s.skipString(); err != nil {
		return err
	}
	return s.skipString()
}

// skipThen skips a string and the n bytes after it.
func (s *source) skipThen(n uint64) error {
	if err := s.skipString(); err != nil {
		return err
	}
	return s.skip(n)
}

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

// skipNode skips a number and a string.
func (s *source) skipNode() error {
	if _, err := s.count(); err != nil {
		return err
	}
	return s.skipString()
}

func (s *source) skipExpiring() error {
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

func (s *source) skipStream(t Type) error {
	if err := s.skipEach(s.skipPair); err != nil {
		return err
	}
	info, group := 3, 2
	if t != TypeStream {
		info, group = 8, 3
	}
	if err := s.skipNumbers(info); err != nil {
		return err
	}
	times := uint64(8)
	if t.hasActiveTime() {
		times = 16
	}
	if err := s.skipEach(func() error {
		if err := s.skipString(); err != nil {
			return err
		}
		if err := s.skipNumbers(group); err != nil {
			return err
		}
		if err := s.skipEach(s.skipPending); err != nil {
			return err
		}
		if err := s.skipEach(func() error {
			if err := s.skipThen(times); err != nil {
				return err
			}
			return s.skipEach(s.skipID)
		}); err != nil || t != TypeStream5 {
			return err
		}
		return s.skipEach(s.skipID)
	}); err != nil || t != TypeStream4 && t != TypeStream5 {
		return err
	}
	return s.skipProducers()
}

func (s *source) skipID() error { return s.skip(16) }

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

func (s *source) skipPending() error {
	if err := s.skip(16 + 8); err != nil {
		return err
	}
	_, err := s.number()
	return err
}
