package backup

import (
	"strings"
	"testing"

	"vermilion/test/tooltest"
)

// serveUnsaved starts a server that has a key and has failed to save it, and returns its address with the password.
func serveUnsaved(t *testing.T, password string) string {
	s := serve(t, tooltest.Ours(t))
	c := s.Client(t)
	c.Must(t, "SET", "key", "value")
	s.Node.Remove("dump.rdb")
	s.WriteFile("dump.rdb/obstacle", nil)
	c.Must(t, "BGSAVE")
	tooltest.Eventually(t, "that the save fails", func() bool {
		reply, err := c.Do("PING")
		return err == nil && strings.HasPrefix(string(reply.Text), "MISCONF")
	})
	c.Must(t, "CONFIG", "SET", "requirepass", password)
	return "redis://:" + password + "@" + s.Addr
}

// Each way of copying a server works while its saves fail, although it then answers PING with an error.
func TestRescueFromFailingDisk(t *testing.T) {
	t.Parallel()
	migrate := func(t *testing.T, args ...string) {
		if out, err := run(t, tooltest.Command{Program: "redis-migrate", Args: args}); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	for name, rescue := range map[string]func(t *testing.T, from, to string){
		"scan":        func(t *testing.T, from, to string) { migrate(t, "--once", "--scan", from, to) },
		"replication": func(t *testing.T, from, to string) { migrate(t, "--once", from, to) },
		"backup": func(t *testing.T, from, to string) {
			r := inDirectory(t)
			p := r.follow(from)
			r.awaitBase(1)
			p.stop()
			r.must("restore", "--target", to)
		},
	} {
		for _, password := range []string{"", "secret"} {
			tooltest.Case(t, name+",password="+password, func(t *testing.T) {
				target := serve(t, tooltest.Ours(t))
				rescue(t, serveUnsaved(t, password), target.Addr)
				if got := target.Client(t).Must(t, "GET", "key"); string(got.Text) != "value" {
					t.Errorf("the target has %s", got)
				}
			})
		}
	}
}
