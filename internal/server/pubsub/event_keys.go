package pubsub

import (
	"bytes"
	"strings"

	"vermilion/internal/acl"
	"vermilion/internal/base/num"
	"vermilion/internal/server/engine/channels"
)

// eventKey is the key that a message names, if it is a keyspace notification.
type eventKey struct {
	isNamed bool
	db      int
	name    []byte
}

// keyOfEvent undoes the encodings of notifyEvent and notifyElements. With a nil payload, it finds only the keys that
// are part of the channel's name.
func keyOfEvent(channel, payload []byte) eventKey {
	channel, ok := bytes.CutPrefix(channel, []byte("__"))
	if !ok {
		return eventKey{}
	}
	kind, rest, _ := bytes.Cut(channel, []byte("@"))
	number, name, hasName := bytes.Cut(rest, []byte("__:"))
	db, ok := num.ParseInt(number)
	if !ok || !hasName {
		return eventKey{}
	}
	switch string(kind) {
	case "keyspace", "subkeyspace":
	case "keyevent":
		name, ok = payload, payload != nil
	case "subkeyevent":
		name, ok = cutName(payload)
	case "subkeyspaceitem":
		name, _, _ = bytes.Cut(name, []byte("\n"))
	case "subkeyspaceevent":
		_, name, ok = bytes.Cut(name, []byte("|"))
	default:
		ok = false
	}
	return eventKey{ok, int(db), name}
}

// cutName returns the name that appendName has written at the start of text.
func cutName(text []byte) (name []byte, ok bool) {
	length, rest, _ := bytes.Cut(text, []byte(":"))
	n, ok := num.ParseUint(length)
	if !ok || n > uint64(len(rest)) {
		return nil, false
	}
	return rest[:n], true
}

// isHiddenFrom reports whether the message would tell a user the name of a foreign key. The gate must be held.
func (k eventKey) isHiddenFrom(u *acl.User) bool {
	return k.isNamed && u != nil && !u.SeesKey(k.db, k.name)
}

// neverDelivers reports whether a subscription is only for notifications about keys that are hidden from a user.
func neverDelivers(u *acl.User, kind channels.Kind, name []byte) bool {
	if u == nil || kind == channels.ShardChannel || !bytes.HasPrefix(name, []byte("__")) {
		return false
	}
	literal, goesOn := string(name), false
	if kind == channels.Pattern {
		literal, goesOn = acl.LiteralPrefix(literal)
	}
	if key := keyOfEvent(name, nil); key.isNamed && !goesOn {
		return key.isHiddenFrom(u)
	}
	head, tail, hasHead := strings.Cut(literal, "__:")
	if !hasHead { // as in __key*__:*
		isEvent := strings.HasPrefix(head, "__key") || strings.HasPrefix(head, "__subkey")
		return goesOn && isEvent && !u.MaySeePrefix(acl.AnyDatabase, "")
	}
	// This text is well-formed for every kind of notification.
	sample := keyOfEvent([]byte(head+"__:e|k"), []byte("1:k"))
	if !strings.Contains(head, "keyspace@") { // the channel does not continue with the key
		tail = ""
	}
	return sample.isNamed && !u.MaySeePrefix(sample.db, tail)
}
