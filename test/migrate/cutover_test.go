package migrate

import (
	"strconv"
	"strings"
	"testing"

	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// Applications write until the cutover pauses them, after which the source rejects their writes. The target must
// contain exactly the acknowledged writes.
func TestPause(t *testing.T) {
	t.Parallel()
	for mode := range modes {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) { testPause(t, bin, mode) })
		})
	}
}

func testPause(t *testing.T, bin oracle.Binary, mode string) {
	source, target := serve(t, bin), serve(t, tooltest.Ours(t))
	fill(t, source[0], 1000)
	c := source[0].Client(t)
	refused := make(chan string)
	confirmed := 0
	go func() {
		for {
			r, err := c.Do("INCR", "payments")
			if err != nil || r.IsError() {
				refused <- r.String()
				return
			}
			confirmed++
		}
	}()
	r := start(t, mode, "--close-source=false", "--cutover", "1mb", "--pause", "5m", source.address(), target.address())
	r.awaitExit(0)
	admin := source[0].Client(t)
	admin.Must(t, "CONFIG", "SET", "min-replicas-to-write", "9")
	admin.Must(t, "CLIENT", "UNPAUSE")
	if reply := <-refused; !strings.Contains(reply, "NOREPLICAS") {
		t.Errorf("the last write: %s", reply)
	}
	if got := string(target[0].Client(t).Must(t, "GET", "payments").Text); got != strconv.Itoa(confirmed) {
		t.Errorf("%s payments in the target, %d were confirmed", got, confirmed)
	}
}

// A partial copy of one database must not allow the tool to flush a different database.
func TestOtherScope(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
		source, target := serve(t, bin), serve(t, tooltest.Ours(t))
		fill(t, source[0], 1000)
		from, to := source[0].Client(t), target[0].Client(t)
		from.Must(t, "COPY", "key:1", "a", "DB", "1")
		to.Must(t, "SELECT", "1")
		to.Must(t, "SET", "precious", "1")
		r := start(t, "--db", "0", "--max-keys", "100", source.address(), target.address())
		tooltest.Eventually(t, "copying", func() bool { return strings.Contains(to.Info(t, "db0"), "keys=") })
		r.Kill()
		r = start(t, "--db", "1", "--once", source.address(), target.address())
		r.awaitExit(1)
		r.awaitOutput("the target has keys in database 1")
		if n, _ := to.Must(t, "EXISTS", "precious").Int(); n != 1 {
			t.Error("a key of another database is gone")
		}
	})
}
