package watch

// keySet is some keys.
type keySet struct {
	names map[string]struct{}
	bytes int64 // that they take
}

// watchedKeyBytes is what a key takes in a watch, beside its name.
const watchedKeyBytes = 48

// set notes whether a key is one of them, and says whether that is new.
func (k *keySet) set(key string, is bool) (changed bool) {
	if _, did := k.names[key]; did == is {
		return false
	}
	size := int64(len(key) + watchedKeyBytes)
	if is {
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
