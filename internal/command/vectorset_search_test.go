package command

import (
	"fmt"
	"strings"
	"testing"
)

// TestResumedVSIMAfterKeyChange checks that a resumed VSIM replies exactly once if its key was deleted, or changed its type, while
// the command was suspended.
func TestResumedVSIMAfterKeyChange(t *testing.T) {
	r := newRunner(t)
	vsim := []string{"VSIM", "k", "VALUES", "2", "1", "1", "COUNT", "1", "FILTER", ".a * 2 == 4"}
	for change, want := range map[string]string{"DEL k": "*0\r\n", "SET k 1": "-" + ErrWrongType + "\r\n"} {
		for i := range 2 * maxLockedSearchSize {
			r.do("VADD", "k", "VALUES", "2", fmt.Sprint(i), "1", fmt.Sprint("e", i))
		}
		r.c.MaySuspend = ForTask
		if got := r.do(vsim...); got != "" || r.c.Suspension.For != ForTask {
			t.Fatalf("VSIM replied %q instead of suspending itself", got)
		}
		task, done := r.c.Suspension.Task, make(chan struct{})
		go func() {
			defer close(done)
			task.Run()
		}()
		r.c.MaySuspend = 0
		r.do(strings.Fields(change)...)
		<-done
		r.c.Resumed = task
		got := r.do(vsim...)
		r.c.Resumed = nil
		if got != want {
			t.Errorf("after %s, VSIM replied %q, want %q", change, got, want)
		}
		r.do("DEL", "k")
	}
}

// TestSimilarToHuge checks that a vector whose norm overflows float32 is equally distant from all vectors.
func TestSimilarToHuge(t *testing.T) {
	r := newRunner(t)
	r.c.MustObey = true
	r.want("VADD k VALUES 3 3e38 3e38 3e38 huge", ":1|")
	r.c.MustObey = false
	r.want("VADD k VALUES 3 1 0 0 other", ":1|")
	r.want("VSIM k ELE huge WITHSCORES", "*4|$4|huge|$3|0.5|$5|other|$3|0.5|")
}

// TestProjectBeforeLock checks that VADD uses the projection computed before locking instead of recomputing it.
func TestProjectBeforeLock(t *testing.T) {
	r := newRunner(t)
	add := strings.Fields("VADD k REDUCE 2 VALUES 3 1 2 3 e NOQUANT")
	r.do(add...)
	want := r.do("VEMB", "k", "e")
	c, k := &r.c, r.c.W.Space().Key([]byte("k"))
	c.Reset()
	c.Args = nil
	for _, word := range add {
		c.Args = append(c.Args, []byte(word))
	}
	c.Keys = append(c.Keys[:0], k)
	c.projectBeforeLock()
	copy(c.Args[6], "9")
	c.W.Lock(c.DB, c.Keys)
	vadd(c)
	c.W.Unlock()
	if got := r.do("VEMB", "k", "e"); got != want {
		t.Errorf("the vector is %q, want %q", got, want)
	}
}

func TestVectorWhoseNormOverflowsIsRefused(t *testing.T) {
	r := newRunner(t)
	r.want("VADD k VALUES 2 1e18 1e18 large", ":1|")
	r.want("VADD k VALUES 2 1e20 1e20 huge", "-"+errVectorSpec+"|")
	r.want("VSIM k VALUES 2 1e20 1e20", "-"+errVectorSpec+"|")
	r.c.W.ImportSource = true
	r.want("VADD k VALUES 2 1e20 1e20 imported", ":1|")
	r.c.MustObey, r.c.W.ImportSource = true, false
	r.want("VADD k VALUES 2 1e20 1e20 replayed", ":1|")
}
