package watch

// keySet is some keys.
type keySet struct {
	names map[string]struct{}
	bytes int64 // that they take
}

// keyOverhead is what a key takes in a watch, beside its name.
const keyOverhead = 48

// set notes whether a key is one of them, and says whether that is new.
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
