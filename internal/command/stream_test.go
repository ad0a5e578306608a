package command

import (
	"strings"
	"testing"

	"vermilion/internal/storage/entry"
)

// Stream commands are propagated in a deterministic form, with generated IDs, exact trimming and absolute times.
func TestStreamsAreLoggedAsEffects(t *testing.T) {
	r := newRunner(t).logged()
	claim := func(who, id, more string) string {
		return "XCLAIM s g " + who + " 0 " + id + " TIME 1700000000000 RETRYCOUNT " + more
	}
	for _, test := range []struct{ line, log string }{
		{"XADD s 1-1 a b", "XADD s 1-1 a b"},
		{"XADD s 5 a b", "XADD s 5 a b"},
		{"XADD s 5-* a b", "XADD s 5-1 a b"},
		{"XADD s MAXLEN ~ 9 1700000000000 a b", "XADD s MAXLEN = 4 1700000000000 a b"},
		{"XADD s MINID ~ 3 LIMIT 5 * a b", "XADD s MINID = 1-1 LIMIT 5 1700000000000-1 a b"},
		{"XTRIM s MAXLEN ~ 1", ""},
		{"XTRIM s MAXLEN 4", "XTRIM s MAXLEN 4"},
		{"XADD s 1-1 a b", ""},
		{"XGROUP CREATE s g 0", "XGROUP CREATE s g 0"},
		{"XREADGROUP GROUP g a COUNT 2 STREAMS s >",
			claim("a", "5-0", "1 FORCE JUSTID LASTID 0-0") + "; " + claim("a", "5-1", "1 FORCE JUSTID LASTID 0-0") +
				"; XGROUP SETID s g 5-1 ENTRIESREAD 3"},
		{"XREADGROUP GROUP g a STREAMS s 0", ""},
		{"XREADGROUP GROUP g b NOACK COUNT 1 STREAMS s >",
			"XGROUP SETID s g 1700000000000-0 ENTRIESREAD 4; XGROUP CREATECONSUMER s g b"},
		{"XREADGROUP GROUP g b NOACK STREAMS s 0", ""},
		{"XREADGROUP GROUP g d STREAMS s 0", "XGROUP CREATECONSUMER s g d"},
		{"XCLAIM s g b 0 5-0 9-9", claim("b", "5-0", "3 FORCE JUSTID LASTID 1700000000000-0")},
		{"XCLAIM s g c 0 9-9 LASTID 1800000000000-0",
			"XGROUP CREATECONSUMER s g c; XGROUP SETID s g 1800000000000-0 ENTRIESREAD -1"},
		{"XCLAIM s g c 0 9-9", ""},
		{"XAUTOCLAIM s g e 1000 0", "XGROUP CREATECONSUMER s g e"},
		{"XDEL s 5-1", "XDEL s 5-1"},
		{"XAUTOCLAIM s g c 0 0 JUSTID", claim("c", "5-0", "3 FORCE JUSTID LASTID 1800000000000-0") + "; " +
			claim("a", "5-1", "2 FORCE JUSTID LASTID 1800000000000-0")},
		{"XACK s g 5-1", ""},
		{"XACK s g 5-0", "XACK s g 5-0"},
		{"XTRIM s MINID ~ 1900000000000", "XTRIM s MAXLEN = 0"},
	} {
		r.log = nil
		refused := test.line == "XADD s 1-1 a b" && test.log == ""
		if reply := r.do(strings.Fields(test.line)...); strings.HasPrefix(reply, "-") != refused {
			t.Errorf("%s: %s", test.line, reply)
		}
		if log := strings.Join(r.log, "; "); log != test.log {
			t.Errorf("%s: the log has %q, want %q", test.line, log, test.log)
		}
	}
}

// Commands from the AOF or a master trim without a LIMIT.
func TestLoggedTrimmingIsNotLimited(t *testing.T) {
	r := newRunner(t)
	for range 20 {
		r.do("XADD", "s", "*", "a", "b")
	}
	r.c.MustObey = true
	r.want("XTRIM s MAXLEN = 5 LIMIT 3", ":15|")
}

// A blocked command is served the entries after its IDs, with "$" resolved when it blocked.
func TestStreamBlockingReads(t *testing.T) {
	r := newRunner(t)
	r.do("XADD", "b", "5-1", "x", "y")
	for line, first := range map[string]string{
		"XREAD BLOCK 0 STREAMS a b $ $": "5-2", "XREAD BLOCK 0 COUNT 1 STREAMS a b 0 5-2": "5-3",
		"XREAD BLOCK 0 STREAMS a b + 5-2": "5-3",
	} {
		r.do("DEL", "b")
		r.do("XADD", "b", "5-1", "x", "y")
		got := r.blocks(line)
		if got != "" || r.c.Suspension.Type != entry.Stream || r.c.Suspension.WakeOnDelete || names(r.c.Suspension.Keys) != "a b" {
			t.Fatalf("%s: %q, waits for %q", line, got, names(r.c.Suspension.Keys))
		}
		wait, argv := r.c.Suspension, r.c.Args
		serve := func() string {
			r.c.Reset()
			r.c.Buf, r.c.Args = r.c.Buf[:0], argv
			r.c.Keys = append(r.c.Keys[:0], r.c.W.Space().Key([]byte("a")), r.c.W.Space().Key([]byte("b")))
			r.c.W.Lock(r.c.DB, r.c.Keys)
			defer r.c.W.Unlock()
			wait.Serve(&r.c)
			return string(r.c.Buf)
		}
		if got := serve(); got != "" {
			t.Errorf("%s is served with %q", line, got)
		}
		r.do("XADD", "b", "5-2", "x", "y")
		r.do("XADD", "b", "5-3", "x", "y")
		const begins = "*1\r\n*2\r\n$1\r\nb\r\n"
		if got := serve(); !strings.HasPrefix(got, begins) || !strings.Contains(got, first) || strings.Contains(got, "5-1") {
			t.Errorf("%s is served with %q", line, got)
		}
	}
	for ms, until := range map[string]int64{"0": 0, "5": r.c.Now() + 5, "9223372036854775807": 0} {
		r.blocks("XREAD BLOCK " + ms + " STREAMS a $")
		if r.c.Suspension.Deadline != until {
			t.Errorf("BLOCK %s: unexpected deadline %d", ms, r.c.Suspension.Deadline)
		}
	}
}

// MAXCOUNT and MAXSIZE apply to all streams together, and entries that they exclude are not delivered.
func TestLimitsOfStreamReplies(t *testing.T) {
	r := newRunner(t)
	for _, key := range []string{"s", "t"} {
		for _, id := range []string{"1-0", "2-0", "3-0"} {
			r.do("XADD", key, id, "f", "v")
		}
	}
	r.do("XGROUP", "CREATE", "s", "g", "0")
	for _, test := range []struct{ line, want string }{ // want lists each stream's name and returned IDs
		{"XREAD MAXCOUNT 2 STREAMS s t 0 0", "s 1-0 2-0"},
		{"XREAD COUNT 1 MAXCOUNT 2 STREAMS s t 0 0", "s 1-0 t 1-0"},
		{"XREAD MAXCOUNT 4 STREAMS s t 0 0", "s 1-0 2-0 3-0 t 1-0"},
		{"XREAD MAXSIZE 1 STREAMS s t 0 0", "s 1-0"},
		{"XREAD MAXSIZE 42 STREAMS s 0", "s 1-0"}, // a stream's header takes 11 bytes, and an entry takes 31
		{"XREAD MAXSIZE 43 STREAMS s 0", "s 1-0 2-0"},
		{"XREAD COUNT 1 MAXSIZE 46 STREAMS s t 0 0", "s 1-0"},
		{"XREAD COUNT 1 MAXSIZE 47 STREAMS s t 0 0", "s 1-0 t"}, // a stream may be listed without entries
		{"XREADGROUP GROUP g c MAXSIZE 1 STREAMS s >", "s 1-0"},
		{"XREADGROUP GROUP g c MAXCOUNT 5 STREAMS s >", "s 2-0 3-0"},
		{"XREADGROUP GROUP g c MAXSIZE 1 STREAMS s 0", "s 1-0"},
		{"XREADGROUP GROUP g d CLAIM 0 MAXCOUNT 2 STREAMS s >", "s 1-0 2-0"},
		{"XREADGROUP GROUP g d CLAIM 0 MAXSIZE 1 STREAMS s >", "s 1-0"},
		{"XREAD COUNT 5 MAXCOUNT 2 STREAMS s 0", "-ERR MAXCOUNT must be greater than or equal to COUNT"},
		{"XREAD MAXCOUNT 0 STREAMS s 0", "-ERR MAXCOUNT must be a positive integer"},
		{"XREAD MAXSIZE -1 STREAMS s 0", "-ERR MAXSIZE must be a positive integer"},
		{"XREAD MAXSIZE x STREAMS s 0", "-ERR value is not an integer or out of range"},
	} {
		reply := strings.TrimSpace(r.do(strings.Fields(test.line)...))
		if !strings.HasPrefix(reply, "-") {
			var names []string
			for _, word := range strings.Fields(reply) {
				if word == "s" || word == "t" || strings.HasSuffix(word, "-0") {
					names = append(names, word)
				}
			}
			reply = strings.Join(names, " ")
		}
		if reply != test.want {
			t.Errorf("%s: %q, want %q", test.line, reply, test.want)
		}
	}
}
