package linearizability

import (
	"fmt"
	"testing"

	"vermilion/test/oracle"
)

// On a lightly loaded server, commands that a client sends on two connections without waiting for replies execute in
// sending order, as on a single-threaded server. The kernel may occasionally reorder them. Spreading the connections
// over several event loops would reorder one attempt in ten.
func TestOrderOfConnections(t *testing.T) {
	const tries, tolerated = 2000, 20
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{})
	t.Run("the connection of a SET is closed unread", func(t *testing.T) {
		missed := 0
		for i := range tries {
			first, err := s.Dial()
			if err != nil {
				t.Fatal(err)
			}
			if err := first.Send("SET", "k", fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
			first.Close()
			second, err := s.Dial()
			if err != nil {
				t.Fatal(err)
			}
			if r := second.Must(t, "GET", "k"); string(r.Text) != fmt.Sprint(i) {
				missed++
			}
			second.Close()
		}
		if missed > tolerated {
			t.Errorf("%d of %d GETs did not see it", missed, tries)
		}
	})
	t.Run("SET over a new connection, GET over an old one", func(t *testing.T) {
		old, missed := s.Client(t), 0
		for i := range tries {
			fresh, err := s.Dial()
			if err != nil {
				t.Fatal(err)
			}
			if err := fresh.Send("SET", "k", fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
			if r := old.Must(t, "GET", "k"); string(r.Text) != fmt.Sprint(i) {
				missed++
			}
			fresh.Close()
		}
		if missed > tolerated {
			t.Errorf("%d of %d GETs did not see it", missed, tries)
		}
	})
	t.Run("SUBSCRIBE, then PUBLISH", func(t *testing.T) {
		subscriber, publisher, missed := s.Client(t), s.Client(t), 0
		for i := range tries {
			channel := fmt.Sprint("channel:", i)
			if err := subscriber.Send("SUBSCRIBE", channel); err != nil {
				t.Fatal(err)
			}
			if n, _ := publisher.Must(t, "PUBLISH", channel, "message").Int(); n != 1 {
				missed++
			}
		}
		if missed > tolerated {
			t.Errorf("%d of %d messages had no receiver", missed, tries)
		}
	})
}
