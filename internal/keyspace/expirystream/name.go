// Package expirystream defines the names and the entries of expiry streams.
//
// While a stream named __expired__:PREFIX exists in a database, each key of that database that starts with PREFIX gets
// one entry there when it expires. The name is the whole definition, so there is no other state to save, replicate or
// migrate. The master propagates the entry as an ordinary XADD, in one transaction with the deletion of the key. This
// is the transactional outbox pattern (Richardson, Microservices Patterns, 2018).
//
// Package keyspace does the locking and the propagation, and package command checks who may create such a stream.
//
// Above maxmemory, entries may add only about 1 MiB more than their keys free. Outside a cluster, all expiry streams
// share one stripe. A key whose entry does not fit is hidden, but counts in DBSIZE, is not evicted, and stays on the
// replicas. A transaction that writes it fails as a whole. A script that declares it fails at its first write, unless
// it has allow-oom. If they let the key expire themselves, only that write fails. A command that reaches the key
// without naming it adds the entry regardless of maxmemory.
//
// For a key with a stream, a deadline in the past publishes the event "expired" instead of "del". In import mode, keys
// are reported when a write finds them expired, or when the mode ends.
package expirystream

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

const (
	// Marker is how the name of an expiry stream begins. The rest of the name is its prefix.
	Marker = "__expired__:"
	// MaxPrefix is the length of the longest prefix in bytes. It bounds the lookups that an expiry takes.
	MaxPrefix = 256
)

// IsReserved reports whether a key name begins with Marker.
func IsReserved(name []byte) bool {
	return len(name) >= len(Marker) && string(name[:len(Marker)]) == Marker
}

// Prefix returns the prefix in a reserved name.
func Prefix(name []byte) []byte { return name[len(Marker):] }

var (
	errTooLong = fmt.Errorf("the prefix of an expiry stream can have at most %d bytes", MaxPrefix)
	errNested  = errors.New("the expiry of an expiry stream is not reported, so this stream would receive nothing")
	errPattern = errors.New("the prefix of an expiry stream is not a pattern, so it must not end in *")
	errNoTag   = errors.New("in a cluster, the prefix of an expiry stream must contain a hash tag, as in " +
		Marker + "{shop}:order:, because its keys must be in the stream's slot")
)

// Check returns an error if a stream with the given reserved name could never receive an entry, or if its prefix
// was evidently meant as a pattern.
func Check(name []byte, inCluster bool) error {
	switch prefix := Prefix(name); {
	case len(prefix) > MaxPrefix:
		return errTooLong
	case IsReserved(prefix):
		return errNested
	case bytes.HasSuffix(prefix, []byte("*")):
		return errPattern
	case inCluster && !hasHashTag(prefix):
		return errNoTag
	}
	return nil
}

// hasHashTag reports whether the hash slot of a key is decided within the given beginning of its name.
func hasHashTag(prefix []byte) bool {
	_, afterBrace, _ := bytes.Cut(prefix, []byte("{"))
	return bytes.IndexByte(afterBrace, '}') > 0
}

// Lengths holds the distinct lengths of the prefixes in a set of reserved names, in ascending order. A key can match
// only one prefix of each length, so its streams are found by name, however many streams there are.
type Lengths []Length

// A Length is an element of Lengths.
type Length struct {
	Bytes int
	names int
	// CutOff has the names that, for lack of a hash tag, get no entries in a cluster. It is empty outside one.
	CutOff map[string]struct{}
}

// Count adds a reserved name to the set if delta is 1, and removes it if delta is -1.
func (l *Lengths) Count(name []byte, delta int, inCluster bool) {
	n := len(Prefix(name))
	if n > MaxPrefix { // from a file or a master that does not reserve these names
		return
	}
	i, found := slices.BinarySearchFunc(*l, n, func(other Length, n int) int { return other.Bytes - n })
	if !found {
		*l = slices.Insert(*l, i, Length{Bytes: n})
	}
	length := &(*l)[i]
	if inCluster && !hasHashTag(Prefix(name)) {
		length.countCutOff(name, delta)
	}
	length.names += delta
	if length.names == 0 {
		*l = slices.Delete(*l, i, i+1)
	}
}

func (l *Length) countCutOff(name []byte, delta int) {
	switch {
	case delta < 0:
		delete(l.CutOff, string(name))
	case l.CutOff == nil:
		l.CutOff = map[string]struct{}{string(name): {}}
	default:
		l.CutOff[string(name)] = struct{}{}
	}
}

// CutOffError returns the reason why a server cannot become part of a cluster with the stream of the given name.
func CutOffError(db int, name string) error {
	return fmt.Errorf("the stream %.100q in database %d would get no more entries: %w", name, db, errNoTag)
}
