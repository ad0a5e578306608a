package json

// SplitNames splits the path into the member names at its end, which can be created, and the path that leads to them.
// For $.a[*].b.c, the results are $.a[*] and the names b and c. prefix is Root if the path consists only of names.
func (p *Path) SplitNames() (prefix *Path, names [][]byte) {
	n := len(p.steps)
	for n > 0 && len(p.steps[n-1].names) == 1 {
		n--
	}
	for _, step := range p.steps[n:] {
		names = append(names, step.names[0])
	}
	if n == 0 {
		return Root, names
	}
	return &Path{Text: p.Text, Legacy: p.Legacy, steps: p.steps[:n]}, names
}

// Lacks follows names through nested objects, and reports whether Upsert would create any of them.
func (v Value) Lacks(names [][]byte) bool {
	for _, name := range names {
		if v.Kind() != Object {
			return false
		}
		member, found := v.Member(name)
		if !found {
			return true
		}
		v = member
	}
	return false
}

// Upsert appends to b a copy of v in which the node that names lead to is replaced with the result of update. Missing
// objects on the way are created, and so is v if it is nil; update then receives nil. If the way leads through a value
// that is not an object, the copy is unchanged.
func (v Value) Upsert(b []byte, names [][]byte, update func(old Value) Value) []byte {
	switch {
	case len(names) == 0:
		v = update(v)
		return append(b, v[:v.Size()]...)
	case v == nil:
		v = Value{tagObject8, 0}
	case v.Kind() != Object:
		return append(b, v[:v.Size()]...)
	}
	from, n := len(b), v.Len()
	found := false
	b = append(b, 0, 0)
	it := v.Elements()
	for it.Next() {
		b = appendText(b, it.Key)
		if string(it.Key) == string(names[0]) {
			b = it.Value.Upsert(b, names[1:], update)
			found = true
		} else {
			b = append(b, it.Value[:it.Value.Size()]...)
		}
	}
	if !found {
		b = appendText(b, names[0])
		b = Value(nil).Upsert(b, names[1:], update)
		n++
	}
	return closeContainer(b, from, tagObject8, n)
}
