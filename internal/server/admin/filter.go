package admin

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/server/engine"
)

// clientFilter selects the clients for CLIENT LIST and CLIENT KILL. A client must satisfy all conditions.
type clientFilter struct {
	ids, notIDs []int64              // the values of ID and NOT-ID; nil if that filter was not given
	conditions  map[string]condition // by lower-case filter name; if a filter is repeated, the last one wins
	address     string               // the value of ADDR, which also has a condition; "" if that filter was not given
	skipMe      bool

	forKill bool // CLIENT KILL requires positive IDs; CLIENT LIST accepts any number
}

// A condition reports whether a client matches one filter.
type condition func(s *engine.Session) bool

// parse parses the filters starting at argument i. On failure it writes an error reply and returns false.
func (f *clientFilter) parse(s *engine.Session, c *command.Ctx, i int) (ok bool) {
	f.conditions = map[string]condition{}
	for i < len(c.Args) {
		word := strings.ToLower(string(c.Args[i]))
		i++
		switch {
		case i == len(c.Args):
			c.Error(command.ErrSyntax)
			return false
		case word == "id":
			f.ids, i = f.parseIDs(c, f.ids, i)
		case word == "not-id":
			f.notIDs, i = f.parseIDs(c, f.notIDs, i)
		case word == "skipme" && (c.Is(i, "yes") || c.Is(i, "no")):
			f.skipMe = c.Is(i, "yes")
			i++
		default:
			matches, text := parseCondition(s, word, c.Args[i])
			if text != "" {
				c.Error(text)
				return false
			}
			f.conditions[word] = matches
			if word == "addr" {
				f.address = string(c.Args[i])
			}
			i++
		}
		if c.Errors != 0 {
			return false
		}
	}
	return true
}

// parseIDs appends one or more IDs, starting at argument i, to ids. end is the index of the next argument.
func (f *clientFilter) parseIDs(c *command.Ctx, ids []int64, i int) (all []int64, end int) {
	valkey := c.Cfg.Compatibility == config.ValkeyCompatible
	for first := i; i < len(c.Args); i++ {
		id, ok := num.ParseInt(c.Args[i])
		switch {
		case !ok && i > first && (f.forKill || valkey || isFilterWord(c.Args[i])):
			return ids, i
		case !ok && valkey:
			c.Error(command.ErrSyntax)
			return ids, i
		case (f.forKill || valkey) && (!ok || id < 1):
			c.Error("ERR client-id should be greater than 0")
			return ids, i
		case !ok:
			c.Error("ERR Invalid client ID")
			return ids, i
		}
		ids = append(ids, id)
	}
	return ids, i
}

// filterWords lists the filters that parseCondition accepts. The value is true if the filter also has a NOT- form.
var filterWords = map[string]bool{
	"addr": true, "capa": true, "db": true, "flags": true, "idle": false, "ip": true, "laddr": true, "lib-name": true,
	"lib-ver": true, "maxage": false, "name": true, "type": true, "user": true,
}

func isFilterWord(arg []byte) bool {
	word := strings.ToLower(string(arg))
	_, known := filterWords[strings.TrimPrefix(word, "not-")]
	return known || word == "id" || word == "not-id" || word == "skipme"
}

// parseCondition returns the condition for a filter name and value, or the text of an error reply.
func parseCondition(caller *engine.Session, word string, arg []byte) (matches condition, errText string) {
	kind, negated := strings.CutPrefix(word, "not-")
	if negatable, known := filterWords[kind]; !known || (negated && !negatable) {
		return nil, command.ErrSyntax
	}
	value := string(arg)
	fieldEquals := func(fieldOf func(s *engine.Session) string) condition {
		return func(s *engine.Session) bool { return value != "" && fieldOf(s) == value }
	}
	switch kind {
	case "addr":
		matches = addressCondition(value, remoteAddress)
	case "laddr":
		matches = addressCondition(value, localAddress)
	case "ip":
		matches = ipCondition(value)
	case "name":
		matches = func(s *engine.Session) bool { return value != "" && string(s.Settings.Name) == value }
	case "lib-name":
		matches = fieldEquals(func(s *engine.Session) string { return s.Settings.Lib.Name })
	case "lib-ver":
		matches = fieldEquals(func(s *engine.Session) string { return s.Settings.Lib.Version })
	case "type":
		matches, errText = typeCondition(arg)
	case "user":
		matches, errText = userCondition(caller, value)
	case "db":
		matches, errText = dbCondition(caller, word, arg)
	case "maxage":
		matches, errText = secondsCondition(caller, word, arg, (*engine.Session).Age)
	case "idle":
		matches, errText = secondsCondition(caller, word, arg, (*engine.Session).Idle)
	case "flags":
		matches, errText = lettersCondition(word, value, engine.FlagLetters, (*engine.Session).Flags)
	case "capa":
		matches, errText = lettersCondition(word, value, engine.CapabilityLetters, (*engine.Session).Capabilities)
	}
	if negated && errText == "" {
		positive := matches
		matches = func(s *engine.Session) bool { return !positive(s) }
	}
	return matches, errText
}

func remoteAddress(c *netpoll.Conn) netip.AddrPort { return c.Remote }

func localAddress(c *netpoll.Conn) netip.AddrPort { return c.Local }

// addressCondition matches clients whose address, as CLIENT LIST prints it, equals text. It parses text once, which is
// much cheaper than formatting the address of every client.
func addressCondition(text string, addressOf func(*netpoll.Conn) netip.AddrPort) condition {
	address, err := netip.ParseAddrPort(text)
	isTCP := err == nil && address.String() == text
	path, isUnix := strings.CutSuffix(text, ":0")
	return func(s *engine.Session) bool {
		if s.Conn.Kind == netpoll.Unix {
			return isUnix && s.Conn.Path == path
		}
		return isTCP && addressOf(s.Conn) == address
	}
}

// ipCondition matches clients whose IP address, as CLIENT LIST prints it, equals text.
func ipCondition(text string) condition {
	ip, err := netip.ParseAddr(text)
	valid := err == nil && ip.String() == text
	return func(s *engine.Session) bool { return valid && s.Conn.Remote.Addr() == ip }
}

func typeCondition(arg []byte) (condition, string) {
	for _, n := range clientTypeNames {
		if command.EqualFold(arg, n.word) {
			return func(s *engine.Session) bool { return typeOf(s) == n.t }, ""
		}
	}
	return nil, "ERR Unknown client type '" + engine.ArgText(arg) + "'"
}

func userCondition(caller *engine.Session, name string) (condition, string) {
	user := caller.Loop.Engine.Users.Get(name)
	if user == nil {
		return nil, "ERR No such user '" + engine.ArgText([]byte(name)) + "'"
	}
	return func(s *engine.Session) bool { return s.User == user }, ""
}

func dbCondition(caller *engine.Session, word string, arg []byte) (condition, string) {
	n, ok := num.ParseInt(arg)
	count := int64(caller.Loop.Engine.Space.Databases())
	switch {
	case !ok || n != int64(int32(n)):
		return nil, "ERR " + strings.ToUpper(word) + " is not an integer or out of range"
	case n < 0 || n >= count:
		return nil, fmt.Sprintf("ERR %s number should be between 0 and %d", strings.ToUpper(word), count-1)
	}
	return func(s *engine.Session) bool { return int64(s.DB.Index) == n }, ""
}

// secondsCondition matches clients for which secondsOf returns at least arg seconds. It implements MAXAGE and IDLE.
func secondsCondition(
	caller *engine.Session, word string, arg []byte, secondsOf func(s *engine.Session, nowMs int64) int64,
) (condition, string) {
	minSeconds, ok := num.ParseInt(arg)
	switch {
	case !ok:
		return nil, "ERR " + word + " is not an integer or out of range"
	case minSeconds <= 0:
		return nil, "ERR " + word + " should be greater than 0"
	}
	now := caller.Loop.Worker.Now
	return func(s *engine.Session) bool { return secondsOf(s, now) >= minSeconds }, ""
}

// lettersCondition matches clients that have all of the given flag or capability letters.
func lettersCondition(
	word, letters, validLetters string, lettersOf func(s *engine.Session) string,
) (condition, string) {
	if strings.Trim(letters, validLetters) != "" {
		where := "provided"
		if strings.HasPrefix(word, "not-") {
			where = strings.ToUpper(word)
		}
		what := strings.TrimPrefix(word, "not-")
		return nil, fmt.Sprintf("ERR Unknown %s found in the %s filter: %s", what, where,
			engine.ArgText([]byte(letters)))
	}
	return func(s *engine.Session) bool {
		has := lettersOf(s)
		return !strings.ContainsFunc(letters, func(r rune) bool { return !strings.ContainsRune(has, r) })
	}, ""
}

// clients returns the matching clients. They are in the order of the ID filter if there is one, and otherwise in the
// order in which they connected. The gate must be held exclusively.
func (f *clientFilter) clients(caller *engine.Session) []*engine.Session {
	slices.Sort(f.notIDs)
	conditions := slices.Collect(maps.Values(f.conditions))
	matchesAll := func(s *engine.Session) bool {
		for _, matches := range conditions {
			if !matches(s) {
				return false
			}
		}
		_, excluded := slices.BinarySearch(f.notIDs, s.ID)
		return !excluded && (s != caller || !f.skipMe)
	}
	e := caller.Loop.Engine
	var candidates []*engine.Session
	switch {
	case f.ids != nil:
		for _, id := range f.ids {
			if s := e.ClientByID(id); s != nil {
				candidates = append(candidates, s)
			}
		}
	case f.address != "":
		address, _ := netip.ParseAddrPort(f.address) // on an error the port is 0, which selects Unix socket clients
		candidates = e.ClientsFromPort(address.Port())
	default:
		return e.ClientsWhere(matchesAll)
	}
	return slices.DeleteFunc(candidates, func(s *engine.Session) bool { return !matchesAll(s) })
}
