package groupstate

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"
)

// Items maps keys to values. A key consists of a kind, such as userKind, and a name. In a set of changes, an empty
// value deletes the item.
type Items map[string]string

// The kinds of items. The values of the first four are results of join.
const (
	userKind    = "user "    // an ACL definition
	roleKind    = "role "    // an ACL definition
	settingKind = "setting " // the value, as CONFIG GET shows it
	scriptKind  = "script "  // the source code; the name is its SHA1
	retiredKind = "retired " // see State.retire
)

// Keys of single items.
const (
	secretKey      = "secret"         // see Node.SetSecret
	retiredCount   = "retired-count"  // see State.retire
	versionKey     = "access-version" // see Items.version
	defaultUserKey = userKind + "default"
	passwordKey    = settingKind + "requirepass"
)

// Encode returns the canonical serialized form of the items.
func (items Items) Encode() string {
	words := make([]string, 0, 2*len(items))
	for _, key := range slices.Sorted(maps.Keys(items)) {
		words = append(words, key, items[key])
	}
	return join(words...)
}

// Sum returns a checksum of the items.
func (items Items) Sum() (sum uint64) {
	for key, value := range items {
		sum += xxh3.HashStringSeed(value, xxh3.HashString(key))
	}
	return sum
}

var errMalformed = errors.New("malformed list of users, settings and scripts")

// Decode reverses Items.Encode.
func Decode(text string) (Items, error) {
	words, ok := split(text)
	if !ok || len(words)%2 != 0 {
		return nil, errMalformed
	}
	items := Items{}
	for pair := range slices.Chunk(words, 2) { // the copies let text be freed
		items[strings.Clone(pair[0])] = strings.Clone(pair[1])
	}
	return items, nil
}

// ofKind yields the name and the words of each item of a kind. A deleted item has no words.
func (items Items) ofKind(kind string) iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		for key, value := range items {
			if name, ok := strings.CutPrefix(key, kind); ok {
				words, _ := split(value) // a malformed item counts as deleted
				if !yield(name, words) {
					return
				}
			}
		}
	}
}

// HasUser reports whether the items define a user.
func (items Items) HasUser(name string) bool { return items[userKind+name] != "" }

// update applies changes to the items.
func (items Items) update(changes Items) {
	for key, value := range changes {
		if value == "" {
			delete(items, key)
		} else {
			items[key] = value
		}
	}
}

// Fingerprints returns the items with hashes in place of their values.
func (items Items) Fingerprints() Items {
	hashes := Items{}
	for key, value := range items {
		hashes[key] = fingerprint(key, value)
	}
	return hashes
}

// ChangesSince returns the changes that have turned the items with the given Fingerprints into these.
func (items Items) ChangesSince(fingerprints Items) Items {
	changes := Items{}
	for key := range fingerprints {
		changes[key] = ""
	}
	for key, value := range items {
		changes[key] = value
		if fingerprints[key] == fingerprint(key, value) {
			delete(changes, key)
		}
	}
	return changes
}

// Without removes the changes that have one of the given Fingerprints, and returns the others.
func (items Items) Without(fingerprints Items) Items {
	maps.DeleteFunc(items, func(key, value string) bool { return fingerprints[key] == fingerprint(key, value) })
	return items
}

func fingerprint(key, value string) string {
	sum := sha256.Sum256([]byte(join(key, value)))
	return string(sum[:16])
}

// join concatenates words, each after its length.
func join(words ...string) string {
	var text []byte
	for _, word := range words {
		text = append(binary.AppendUvarint(text, uint64(len(word))), word...)
	}
	return string(text)
}

// split reverses join.
func split(text string) (words []string, ok bool) {
	for text != "" {
		size, n := binary.Uvarint([]byte(text[:min(len(text), binary.MaxVarintLen64)]))
		if n <= 0 || size > uint64(len(text)-n) {
			return nil, false
		}
		end := n + int(size)
		words, text = append(words, text[n:end]), text[end:]
	}
	return words, true
}
