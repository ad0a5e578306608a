package raftconvert

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// items is the state that the nodes share in formats 2 and 3, or a change of it, in which an empty value deletes an
// item. There are no items in format 1, nor after it until a leader has logged its own as the first change.
type items map[string]string

// The keys of items. The values under the prefixes are lists of words. Other keys have no counterpart in format 4.
const (
	userPrefix    = "user "
	rolePrefix    = "role "
	settingPrefix = "setting "
	scriptPrefix  = "script "

	passwordName = "requirepass"
	versionKey   = "access-version" // counts the changes of the users, the roles and requirepass
	secretKey    = "secret"         // tells the states of different groups apart
)

// The kinds of records in format 4, which are also the names of the parts of a snapshot.
const (
	commandsKind = ""
	usersKind    = "users"
	settingsKind = "settings"
	scriptsKind  = "scripts"
	cacheKind    = "cached scripts"
)

// convertMessage applies an old message to the state, and appends the records that have the same effect.
func (state items) convertMessage(records, message []byte) ([]byte, error) {
	kind, data, _ := bytes.Cut(message, []byte(" "))
	switch string(kind) {
	case "state":
		change, err := parseItems(string(data))
		if err != nil {
			return nil, err
		}
		return state.convertChange(records, change), nil
	case "script-flush":
		return appendRecord(records, scriptsKind, []byte("F")), nil
	case "script-cache":
		return appendRecord(records, cacheKind, data), nil
	case "digest": // a comparison of the nodes' data, which the group repeats by itself
		return records, nil
	}
	return nil, fmt.Errorf("a message of the unknown kind %.64q", kind)
}

func (state items) convertChange(records []byte, change items) []byte {
	maps.Copy(state, change)
	if change[versionKey] != "" {
		records = appendRecord(records, usersKind, change.appendAccess(nil, state.password()))
	}
	if settings := change.settings(); len(settings) != 0 {
		records = appendRecord(records, settingsKind, appendTexts(nil, settings))
	}
	for _, source := range change.scripts() {
		records = appendRecord(records, scriptsKind, []byte("L"+source))
	}
	return records
}

// snapshot returns the state as a snapshot of format 4 holds it. Without items, it has no users and no settings, and
// the first leader supplies its own.
func (state items) snapshot(cachedScripts []string) []byte {
	parts := map[string]string{
		scriptsKind: string(appendList(nil, state.scripts())),
		cacheKind:   string(appendList(nil, cachedScripts)),
	}
	if len(state) != 0 {
		parts[usersKind] = string(state.appendUsers(nil))
		parts[settingsKind] = string(appendTexts(nil, state.settings()))
	}
	return appendTexts(nil, parts)
}

// convertCheckpoint converts the last committed users that the node has seen, which keep it from accepting revoked
// passwords while it replays its log. As in the old server, a missing or damaged file only costs that protection.
func (c *conversion) convertCheckpoint() error {
	content, err := c.from.ReadChecked(settingsFile)
	if err != nil {
		return nil
	}
	stored, err := parseItems(string(content))
	if err != nil {
		return err
	}
	access, err := parseItems(stored["access"])
	isInLog := len(access) != 0 && access[secretKey] == c.state[secretKey] && access.version() <= c.state.version()
	if !isInLog {
		return err
	}
	return c.to.WriteChecked(usersFile, access.appendUsers(appendText(nil, c.history)))
}

func (state items) version() uint64 {
	version, _ := strconv.ParseUint(state[versionKey], 10, 64) // 0 if there are no items
	return version
}

// withPrefix returns the words of the items whose keys have a prefix, by the rest of their keys.
func (state items) withPrefix(prefix string) map[string][]string {
	found := map[string][]string{}
	for key, value := range state {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			found[name], _ = splitWords(value) // a malformed item has always counted as deleted
		}
	}
	return found
}

func (state items) password() string {
	words, _ := splitWords(state[settingPrefix+passwordName]) // see withPrefix
	return strings.Join(words, "")
}

// settings returns the settings without requirepass, which belongs to the users in format 4.
func (state items) settings() map[string]string {
	values := map[string]string{}
	for name, words := range state.withPrefix(settingPrefix) {
		if name != passwordName && words != nil {
			values[name] = strings.Join(words, "")
		}
	}
	return values
}

func (state items) scripts() (sources []string) {
	for _, words := range state.withPrefix(scriptPrefix) {
		sources = append(sources, words...)
	}
	slices.Sort(sources)
	return sources
}

func (state items) appendUsers(dst []byte) []byte {
	return state.appendAccess(binary.AppendUvarint(dst, state.version()), state.password())
}

func (state items) appendAccess(dst []byte, password string) []byte {
	dst = appendMap(dst, state.withPrefix(userPrefix), appendList)
	dst = appendMap(dst, state.withPrefix(rolePrefix), appendList)
	return appendText(dst, password)
}

var errMalformedState = errors.New("the users, settings and scripts are malformed")

// parseItems parses words that are keys and values in turn.
func parseItems(text string) (items, error) {
	words, err := splitWords(text)
	if err != nil || len(words)%2 != 0 {
		return nil, errMalformedState
	}
	parsed := items{}
	for pair := range slices.Chunk(words, 2) {
		parsed[pair[0]] = pair[1]
	}
	return parsed, nil
}

// splitWords parses words that each follow their length.
func splitWords(text string) (words []string, err error) {
	for rest := []byte(text); len(rest) != 0; {
		size, n := binary.Uvarint(rest)
		if n <= 0 || size > uint64(len(rest)-n) {
			return nil, errMalformedState
		}
		words, rest = append(words, string(rest[n:][:size])), rest[n:][size:]
	}
	return words, nil
}

// The following functions write the encodings of format 4.

func appendText(dst []byte, text string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

func appendList(dst []byte, list []string) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, text := range list {
		dst = appendText(dst, text)
	}
	return dst
}

func appendMap[V any](dst []byte, m map[string]V, appendValue func([]byte, V) []byte) []byte {
	keys := slices.Sorted(maps.Keys(m))
	dst = appendList(dst, keys)
	for _, key := range keys {
		dst = appendValue(dst, m[key])
	}
	return dst
}

func appendTexts(dst []byte, m map[string]string) []byte { return appendMap(dst, m, appendText) }
