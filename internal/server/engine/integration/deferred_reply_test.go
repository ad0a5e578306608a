package integration_test

import (
	"strings"
	"sync"
	"testing"

	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// awaitFlush returns a subscriber that has published a message and waits for the save of FLUSHALL, until release is
// called. other is a second client.
func awaitFlush(t *testing.T) (subscriber, other *servertest.Client, release func()) {
	disk, released := faulty.New(0), make(chan struct{})
	s := servertest.Start(t, 1, func(s *server.Server) {
		s.FS, s.Cfg.Host.Getwd = disk, func() (string, error) { return "/", nil }
	})
	disk.SetHook(func(op faulty.Op, name string) error {
		if op == faulty.Sync && strings.HasSuffix(name, ".rdb") {
			<-released
		}
		return nil
	})
	release = sync.OnceFunc(func() { close(released) })
	t.Cleanup(release)
	subscriber, other = s.Dial(), s.Dial()
	for _, line := range []string{"hello 3", "subscribe channel", "multi", "publish channel first", "flushall"} {
		subscriber.Line(line)
	}
	subscriber.Send("exec")
	other.AwaitField("blocked_clients", "1")
	return subscriber, other, release
}

func TestMessagesFollowDeferredReplyInOrder(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		subscriber, other, release := awaitFlush(t)
		other.Want("publish channel second", "1")
		release()
		for _, want := range []string{"OK", "first", "second"} {
			if got := subscriber.Receive().String(); !strings.Contains(got, want) {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	})
}

func TestMessagesBehindDeferredReplyAreLimited(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		subscriber, other, _ := awaitFlush(t)
		other.Want(`config set client-output-buffer-limit "pubsub 100kb 0 0"`, "OK")
		for range 3 {
			other.Do("publish", "channel", strings.Repeat("x", 40_000))
		}
		if !subscriber.Closed() {
			t.Error("the subscriber is still connected, or has got a message before its reply")
		}
	})
}
