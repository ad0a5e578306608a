package watch

// keySet is a set of keys that tracks its memory use.
type keySet struct {
	names map[string]struct{}
	bytes int64 // approximate memory
}

// keyOverhead is the approximate memory of an entry in bytes, excluding the key itself.
const keyOverhead = 48

// set adds or removes a key, and reports whether the set changed.
func (k *keySet) set(key string, member bool) (changed bool) {
	if _, wasMember := k.names[key]; wasMember == member {
		return false
	}
	size := int64(len(key) + keyOverhead)
	if member {
		if k.names == nil {
			k.names = map[string]struct{}{}
		}
		k.names[key] = struct{}{}
		k.bytes += size
	} else {
		delete(k.names, key)
		k.bytes -= size
	}
	return true
}
