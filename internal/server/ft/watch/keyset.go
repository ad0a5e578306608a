package watch

import "maps"

// keySet is a set of keys.
type keySet struct {
	names map[string]struct{}
	peak  int // the highest number of keys that names has held
}

// keyBytes returns the approximate memory of a key of the given length in a keySet.
func keyBytes(length int) int64 {
	const overhead = 48
	return int64(overhead + length)
}

// set adds or removes a key. It returns the change in memory in bytes, which is 0 only if the set has not changed.
func (k *keySet) set(key string, member bool) (delta int64) {
	if _, wasMember := k.names[key]; wasMember == member {
		return 0
	}
	if member {
		if k.names == nil {
			k.names = map[string]struct{}{}
		}
		k.names[key] = struct{}{}
		k.peak = max(k.peak, len(k.names))
		return keyBytes(len(key))
	}
	delete(k.names, key)
	if len(k.names) < k.peak/4 { // Go's maps do not shrink
		k.names, k.peak = maps.Collect(maps.All(k.names)), len(k.names)
	}
	return -keyBytes(len(key))
}
