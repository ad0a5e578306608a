package linearizability

import (
	"slices"
	"strconv"
	"strings"
)

const (
	clients = 5
	keys    = 4
)

// keyNames are the keys of all histories.
var keyNames = [keys]string{"k0", "k1", "k2", "k3"}

func keyIndex(name string) int { return slices.Index(keyNames[:], name) }

// value is the value of a key. Its slices are shared between states, so they are never modified in place.
type value struct {
	kind byte // 0 (nothing), 's', 'l' or 'z'
	str  string
	list []string
	zset []member // sorted by score, then by name
}

type member struct {
	name  string
	score int
}

// client is the server-side state of a client.
type client struct {
	seq     int // operations so far
	watched [keys]bool
	touched bool // a watched key has changed
	waiting *call
	since   int    // arrival order in the wait queues; lower is earlier
	reply   string // pending reply to a blocking command that has been served
}

// state is the modeled server state.
type state struct {
	db      [keys]value
	clients [clients + 1]client // the extra client unblocks the others
	queued  int                 // total number of times that a client has blocked
	text    string              // serialized state, for comparison and hashing

	ready []int // keys that the current command has turned into lists or sorted sets
}

// call is a single command, a transaction or a script.
type call struct {
	argv   []string
	exec   []call // commands of a transaction or script; argv is nil
	script bool
}

func (c call) String() string {
	if c.exec == nil {
		return strings.Join(c.argv, " ")
	}
	begin, end := "MULTI", "EXEC"
	if c.script {
		begin, end = "EVAL", "end"
	}
	for _, q := range c.exec {
		begin += "; " + q.String()
	}
	return begin + "; " + end
}

// blocks reports whether the call may block.
func (c *call) blocks() bool {
	return c.exec == nil && c.argv[0][0] == 'B'
}

const (
	nilBulk   = "$-1\r\n"
	nilArray  = "*-1\r\n"
	ok        = "+OK\r\n"
	wrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
	unblocked = "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"
	waits     = "" // no reply yet
)

func integer(n int) string { return ":" + strconv.Itoa(n) + "\r\n" }
func bulk(s string) string { return "$" + strconv.Itoa(len(s)) + "\r\n" + s + "\r\n" }

func array(elems ...string) string {
	return "*" + strconv.Itoa(len(elems)) + "\r\n" + strings.Join(elems, "")
}

func bulks(list []string) string {
	elems := make([]string, len(list))
	for i, s := range list {
		elems[i] = bulk(s)
	}
	return array(elems...)
}

// run executes one command as Redis does, but does not serve blocked clients. The argument mayWait is false inside a
// transaction.
func (s *state) run(me int, argv []string, mayWait bool) string {
	switch argv[0] {
	case "RPUSH", "LPUSH":
		return s.push(keyIndex(argv[1]), argv[0] == "LPUSH", argv[2:]...)
	case "LPOP", "RPOP":
		return s.pop(argv[1], argv[0] == "LPOP")
	case "LRANGE":
		return s.read(argv[1], 'l', func(v value) string { return bulks(v.list) }, "*0\r\n")
	case "ZRANGE":
		return s.read(argv[1], 'z', func(v value) string { return membersOf(v.zset) }, "*0\r\n")
	case "GET":
		return s.read(argv[1], 's', func(v value) string { return bulk(v.str) }, nilBulk)
	case "TYPE":
		return "+" + map[byte]string{0: "none", 's': "string", 'l': "list", 'z': "zset"}[s.db[keyIndex(argv[1])].kind] + "\r\n"
	case "SET":
		s.set(keyIndex(argv[1]), value{kind: 's', str: argv[2]})
		return ok
	case "INCR":
		return s.incr(keyIndex(argv[1]))
	case "DEL":
		return s.del(argv[1:])
	case "RENAME":
		return s.rename(keyIndex(argv[1]), keyIndex(argv[2]))
	case "FLUSHDB":
		s.del(keyNames[:])
		return ok
	case "ZADD":
		return s.zadd(keyIndex(argv[1]), argv[2], argv[3])
	case "ZPOPMIN":
		return s.zpop(argv[1])
	case "LMOVE":
		return s.move(argv[1], argv[2], argv[3] == "LEFT", argv[4] == "LEFT")
	case "WATCH":
		for _, name := range argv[1:] {
			s.clients[me].watched[keyIndex(name)] = true
		}
		return ok
	case "UNWATCH":
		s.unwatch(me)
		return ok
	case "UNBLOCK":
		return s.unblock(argv)
	}
	return s.tryAll(argv, mayWait)
}

func (s *state) read(name string, kind byte, reply func(value) string, absent string) string {
	switch v := s.db[keyIndex(name)]; v.kind {
	case kind:
		return reply(v)
	case 0:
		return absent
	}
	return wrongType
}

// set assigns a value to a key and marks the clients that watch it. If the key's type changes, the key becomes ready
// for blocked clients.
func (s *state) set(k int, v value) {
	had := s.db[k].kind
	if (v.kind == 'l' && len(v.list) == 0) || (v.kind == 'z' && len(v.zset) == 0) {
		v = value{}
	}
	s.db[k] = v
	for i := range s.clients {
		if s.clients[i].watched[k] {
			s.clients[i].touched = true
		}
	}
	if (v.kind == 'l' || v.kind == 'z') && had != v.kind && !slices.Contains(s.ready, k) {
		s.ready = append(s.ready, k)
	}
}

func (s *state) push(k int, left bool, values ...string) string {
	v := s.db[k]
	if v.kind != 0 && v.kind != 'l' {
		return wrongType
	}
	list := slices.Clone(v.list)
	for _, e := range values {
		if left {
			list = append([]string{e}, list...)
		} else {
			list = append(list, e)
		}
	}
	s.set(k, value{kind: 'l', list: list})
	return integer(len(list))
}

// take removes n elements from one end of a list.
func (s *state) take(k int, left bool, n int) (taken []string) {
	list := s.db[k].list
	n = min(n, len(list))
	if left {
		taken, list = list[:n], list[n:]
	} else {
		taken, list = slices.Clone(list[len(list)-n:]), list[:len(list)-n]
		slices.Reverse(taken)
	}
	s.set(k, value{kind: 'l', list: list})
	return taken
}

func (s *state) pop(name string, left bool) string {
	k := keyIndex(name)
	return s.read(name, 'l', func(value) string { return bulk(s.take(k, left, 1)[0]) }, nilBulk)
}

func (s *state) move(from, to string, fromLeft, toLeft bool) string {
	src, dst := keyIndex(from), keyIndex(to)
	switch v := s.db[src]; {
	case v.kind == 0:
		return nilBulk
	case v.kind != 'l':
		return wrongType
	}
	if kind := s.db[dst].kind; kind != 0 && kind != 'l' {
		return wrongType
	}
	if src == dst { // the key is never deleted, even briefly
		list := slices.Clone(s.db[src].list)
		e, at := list[len(list)-1], len(list)-1
		if fromLeft {
			e, at = list[0], 0
		}
		list = slices.Delete(list, at, at+1)
		if toLeft {
			list = append([]string{e}, list...)
		} else {
			list = append(list, e)
		}
		s.set(src, value{kind: 'l', list: list})
		return bulk(e)
	}
	e := s.take(src, fromLeft, 1)[0]
	s.push(dst, toLeft, e)
	return bulk(e)
}

func (s *state) incr(k int) string {
	v := s.db[k]
	n := 0
	switch v.kind {
	case 0:
	case 's':
		n, _ = strconv.Atoi(v.str) // strings only ever hold integers
	default:
		return wrongType
	}
	s.set(k, value{kind: 's', str: strconv.Itoa(n + 1)})
	return integer(n + 1)
}

func (s *state) del(names []string) string {
	n := 0
	for _, name := range names {
		if k := keyIndex(name); s.db[k].kind != 0 {
			s.set(k, value{})
			n++
		}
	}
	return integer(n)
}

func (s *state) rename(from, to int) string {
	v := s.db[from]
	if v.kind == 0 {
		return "-ERR no such key\r\n"
	}
	s.db[to] = value{} // clear the target, so that it becomes ready regardless of its old type
	s.set(to, v)
	s.set(from, value{})
	return ok
}

func (s *state) zadd(k int, score, name string) string {
	v := s.db[k]
	if v.kind != 0 && v.kind != 'z' {
		return wrongType
	}
	n, _ := strconv.Atoi(score)
	had := slices.IndexFunc(v.zset, func(m member) bool { return m.name == name })
	if had >= 0 && v.zset[had].score == n {
		return integer(0)
	}
	zset := slices.Clone(v.zset)
	if had >= 0 {
		zset = slices.Delete(zset, had, had+1)
	}
	zset = append(zset, member{name, n})
	slices.SortFunc(zset, func(a, b member) int {
		if a.score != b.score {
			return a.score - b.score
		}
		return strings.Compare(a.name, b.name)
	})
	s.set(k, value{kind: 'z', zset: zset})
	return integer(len(zset) - len(v.zset))
}

func membersOf(zset []member) string {
	var names []string
	for _, m := range zset {
		names = append(names, m.name)
	}
	return bulks(names)
}

// takeMembers removes the n members with the lowest or highest scores.
func (s *state) takeMembers(k int, highest bool, n int) (taken []member) {
	zset := s.db[k].zset
	n = min(n, len(zset))
	if highest {
		taken, zset = slices.Clone(zset[len(zset)-n:]), zset[:len(zset)-n]
		slices.Reverse(taken)
	} else {
		taken, zset = zset[:n], zset[n:]
	}
	s.set(k, value{kind: 'z', zset: zset})
	return taken
}

func (s *state) zpop(name string) string {
	k := keyIndex(name)
	return s.read(name, 'z', func(value) string {
		m := s.takeMembers(k, false, 1)[0]
		return array(bulk(m.name), bulk(strconv.Itoa(m.score)))
	}, "*0\r\n")
}

func (s *state) unwatch(me int) {
	s.clients[me].watched, s.clients[me].touched = [keys]bool{}, false
}

// unblock executes "UNBLOCK client TIMEOUT|ERROR", which stands for CLIENT UNBLOCK with that client's ID.
func (s *state) unblock(argv []string) string {
	i, _ := strconv.Atoi(argv[1])
	c := &s.clients[i]
	if c.waiting == nil {
		return integer(0)
	}
	c.waiting, c.reply = nil, nilArray
	if argv[2] == "ERROR" {
		c.reply = unblocked
	}
	return integer(1)
}

// waitsFor returns the keys of a blocking command, in order, and the type that they must have.
func waitsFor(argv []string) (names []string, kind byte) {
	kind = 'l'
	if argv[0][1] == 'Z' {
		kind = 'z'
	}
	switch argv[0] {
	case "BLMOVE", "BRPOPLPUSH":
		return argv[1:2], kind
	case "BLMPOP", "BZMPOP":
		n, _ := strconv.Atoi(argv[2])
		return argv[3 : 3+n], kind
	}
	return argv[1 : len(argv)-1], kind
}

// tryAll runs a blocking command on the first of its keys that has data, or blocks if none has.
func (s *state) tryAll(argv []string, mayWait bool) string {
	names, kind := waitsFor(argv)
	for _, name := range names {
		switch s.db[keyIndex(name)].kind {
		case 0:
			continue
		case kind:
			return s.serve(argv, name)
		}
		return wrongType
	}
	switch {
	case mayWait:
		return waits
	case argv[0] == "BLMOVE" || argv[0] == "BRPOPLPUSH":
		return nilBulk
	}
	return nilArray
}

// serve runs a blocking command on a key that has suitable data.
func (s *state) serve(argv []string, name string) string {
	k := keyIndex(name)
	switch argv[0] {
	case "BLPOP", "BRPOP":
		return array(bulk(name), bulk(s.take(k, argv[0] == "BLPOP", 1)[0]))
	case "BLMOVE":
		return s.move(name, argv[2], argv[3] == "LEFT", argv[4] == "LEFT")
	case "BRPOPLPUSH":
		return s.move(name, argv[2], false, true)
	case "BZPOPMIN", "BZPOPMAX":
		m := s.takeMembers(k, argv[0] == "BZPOPMAX", 1)[0]
		return array(bulk(name), bulk(m.name), bulk(strconv.Itoa(m.score)))
	}
	n, _ := strconv.Atoi(argv[2])
	where := argv[3+n]
	count, _ := strconv.Atoi(argv[len(argv)-1])
	if argv[0] == "BLMPOP" {
		return array(bulk(name), bulks(s.take(k, where == "LEFT", count)))
	}
	var pairs []string
	for _, m := range s.takeMembers(k, where == "MAX", count) {
		pairs = append(pairs, array(bulk(m.name), bulk(strconv.Itoa(m.score))))
	}
	return array(bulk(name), array(pairs...))
}

// serveReady serves the clients blocked on ready keys, and repeats for any keys that become ready as a result.
func (s *state) serveReady() {
	for len(s.ready) != 0 {
		k := s.ready[0]
		s.ready = s.ready[1:]
		for _, i := range s.queueOf(k) {
			c := &s.clients[i]
			_, kind := waitsFor(c.waiting.argv)
			if s.db[k].kind == kind {
				c.reply = s.serve(c.waiting.argv, keyNames[k])
				c.waiting = nil
			}
		}
	}
}

// queueOf returns the clients blocked on a key, longest-waiting first.
func (s *state) queueOf(k int) (queue []int) {
	for i := range s.clients {
		if w := s.clients[i].waiting; w != nil {
			if names, _ := waitsFor(w.argv); slices.Contains(names, keyNames[k]) {
				queue = append(queue, i)
			}
		}
	}
	slices.SortFunc(queue, func(a, b int) int { return s.clients[a].since - s.clients[b].since })
	return queue
}

// describe serializes everything that distinguishes states. For the wait queues, only the relative order is included.
func (s *state) describe() string {
	b := make([]byte, 0, 256)
	for i := range s.db {
		v := &s.db[i]
		b = append(append(b, v.kind), v.str...)
		for _, e := range v.list {
			b = append(append(b, e...), ',')
		}
		for _, m := range v.zset {
			b = append(append(b, m.name...), byte(m.score))
		}
		b = append(b, ';')
	}
	for i := range s.clients {
		c := &s.clients[i]
		b = append(b, byte(c.seq), flagsOf(c.touched, c.waiting != nil), flagsOf(c.watched[:]...))
		for j := range s.clients {
			other := &s.clients[j]
			b = append(b, flagsOf(c.waiting != nil && other.waiting != nil && other.since < c.since))
		}
		b = append(append(b, c.reply...), ';')
	}
	return string(b)
}

func flagsOf(flags ...bool) (bits byte) {
	for i, set := range flags {
		if set {
			bits |= 1 << i
		}
	}
	return bits
}
