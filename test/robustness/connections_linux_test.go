package robustness

import (
	"strconv"
	"strings"
	"syscall"
	"testing"

	"vermilion/test/oracle"
)

// Measure and log the memory per idle connection. The asserted bound is generous.
func TestIdleConnections(t *testing.T) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	n := int(min(10_000, limit.Cur-500))
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{Args: []string{"--maxclients", strconv.Itoa(n + 50)}})
		s.Client(t).Must(t, "PING")
		before := rss(t, s)
		clients := make([]*oracle.Client, n)
		for i := range clients {
			clients[i] = s.Client(t)
			clients[i].Must(t, "PING")
		}
		each := float64(rss(t, s)-before) / float64(n)
		t.Logf("%d idle connections: RSS grows by %.0f bytes each", n, each)
		const limit = 24 << 10 // Redis starts each client with a 16 KiB reply buffer
		if each > limit {
			t.Errorf("an idle connection costs %.0f bytes, more than %d", each, limit)
		}
		for _, c := range clients {
			c.Must(t, "PING")
		}
	})
}

func rss(t *testing.T, s *oracle.Server) int64 {
	t.Helper()
	n, err := s.RSS()
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// Short-lived connections leak neither file descriptors nor memory.
func TestConnectionsLeakNothing(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		s := oracle.Start(t, bin, oracle.Options{TCP: true})
		watcher := s.Client(t)
		watcher.Must(t, "SET", "k", strings.Repeat("v", 1000))
		comeAndGo := func(times int) {
			for i := range times {
				c, err := s.Dial()
				if err != nil {
					t.Fatal(err)
				}
				switch i % 4 { // close normally, before any request, before the reply, or in mid-request
				case 0:
					c.Must(t, "GET", "k")
				case 2:
					c.Send("GET", "k")
				case 3:
					c.Write([]byte("*2\r\n$3\r\nGET\r\n$100000\r\nhalf"))
				}
				c.Close()
			}
			oracle.Eventually(t, "the end of all connections", func() bool { return watcher.Info(t, "connected_clients") == "1" })
		}
		comeAndGo(1000) // warm up the pools
		files, err := s.OpenFiles()
		if err != nil {
			t.Fatal(err)
		}
		watcher.Must(t, "MEMORY", "PURGE") // do not count garbage as a leak
		memory := rss(t, s)
		for range 3 {
			comeAndGo(1000)
		}
		oracle.Eventually(t, "as many open files as before", func() bool {
			now, err := s.OpenFiles()
			return err == nil && now <= files
		})
		oracle.SkipUnderRaceDetector(t, "its own memory counts as RSS")
		watcher.Must(t, "MEMORY", "PURGE")
		if grown := rss(t, s) - memory; grown > 4<<20 {
			t.Errorf("RSS grew by %d bytes over 3,000 connections", grown)
		}
	})
}
