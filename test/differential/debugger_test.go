package differential

import (
	"fmt"
	"testing"
)

// Lua debugger sessions produce the same output on both servers, in forked and in synchronous mode. Each session closes
// its connection.
func TestDebugger(t *testing.T) {
	const body = "local n = redis.call('incr', KEYS[1])\nlocal t = {1, 'two'}\nredis.debug('n', n)\nreturn n"
	w := NewHarness(t, 2)
	sessions := [][][]string{
		{{"EVAL", body, "1", "n"}, {"step"}, {"next"}, {"print"}, {"p", "t"}, {"list"}, {"trace"}, {"redis", "get", "n"}, {"eval", "n + 1"}, {"continue"}, nil},
		{{"EVAL", body, "1", "n"}, {"break", "4"}, {"continue"}, {"print", "n"}, {"whole"}, {"nosuch"}, {"continue"}, nil},
		{{"EVAL", body, "1", "n"}, {"abort"}, nil},
		{{"EVAL", "return )", "0"}, nil},
		{{"EVAL", body, "many"}, nil},
		{{"EVAL_RO", body, "1", "n"}, {"continue"}, nil},
	}
	for _, mode := range []string{"YES", "SYNC"} {
		for i, session := range sessions {
			pair, err := w.conn(fmt.Sprint(mode, i))
			if err != nil {
				t.Fatal(err)
			}
			for _, c := range pair {
				c.Must(t, "SCRIPT", "DEBUG", mode)
			}
			for _, line := range session {
				var said [sides]string
				for side, c := range pair {
					if line != nil { // otherwise this is the reply to EVAL itself
						if err := c.Send(line...); err != nil {
							t.Fatal(err)
						}
					}
					r, err := c.Read()
					said[side] = fmt.Sprintf("%q %v", r.Raw, err != nil)
				}
				if said[ours] != said[real] {
					t.Errorf("%s, session %d, %q:\nours %s\nreal %s", mode, i, line, said[ours], said[real])
				}
			}
			for side, c := range pair {
				if r, err := c.Read(); err == nil {
					t.Errorf("%s, session %d: %s goes on: %s", mode, i, sideNames[side], r)
				}
			}
		}
		if a, b, err := w.CompareState(); err != nil || a != b {
			t.Errorf("%s: the data differs: %v\nours %s\nreal %s", mode, err, a, b)
		}
	}
}
