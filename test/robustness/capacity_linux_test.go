package robustness

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// A limit that the Go runtime almost uses up still leaves room for data, and the log says how much.
func TestSmallAddressSpace(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, otherAllocator)
	args := []string{"-c", `ulimit -v 1800000; exec "$0" "$@"`, oracle.Ours(t).Path}
	server := oracle.Start(t, oracle.Binary{Name: "limited", Path: "/bin/sh", Args: args}, oracle.Options{})
	c := server.Client(t)
	value := strings.Repeat("x", 1<<20)
	for i := range 80 {
		c.Must(t, "SET", fmt.Sprint(i), value)
	}
	c.Must(t, "SAVE")
	if want := "The address space is limited to 1757 MiB (ulimit -v)"; !strings.Contains(server.Log.String(), want) {
		t.Errorf("the log lacks %q", want)
	}
}

// The server works under a low address space limit (ulimit -v), even when much data is replaced at once, and rejects
// writes that do not fit.
func TestAddressSpace(t *testing.T) {
	oracle.SkipUnderRaceDetector(t, otherAllocator)
	ours := oracle.Ours(t)
	for _, gigabytes := range []int{2, 4, 16, 100} {
		t.Run(fmt.Sprint(gigabytes), func(t *testing.T) {
			limit := fmt.Sprintf(`ulimit -v %d; exec "$0" "$@"`, gigabytes<<20)
			limited := oracle.Binary{Name: "limited", Path: "/bin/sh", Args: []string{"-c", limit, ours.Path}}
			limited.IsOurs = true
			c := oracle.Start(t, limited, oracle.Options{Args: []string{"--io-threads", "4"}}).Client(t)
			value := strings.Repeat("x", 1<<20)
			for range 3 {
				for i := range 20 {
					c.Must(t, "SET", fmt.Sprint(i), value)
				}
				c.Must(t, "FLUSHALL")
			}
			c.Must(t, "SETRANGE", "k", "25000000", "x")
			copies := 0
			for copies < 12 && must(t, c, "COPY", "k", fmt.Sprint(copies)) != errFull {
				copies++
			}
			if copies == 0 || (gigabytes == 2 && copies == 12) {
				t.Errorf("%d copies of 25 MB fit", copies)
			}
			c.Must(t, "GETRANGE", "k", "0", "10")
			c.Must(t, "FLUSHALL")
		})
	}
}
