package servertest

import (
	"runtime"
	"strconv"
	"testing"
	"time"
)

// onBothClocks runs a test once on each clock.
func onBothClocks(t *testing.T, test func(t *testing.T)) {
	t.Run("simulated", func(t *testing.T) { Run(t, test) })
	t.Run("real", test)
}

func TestUsedMemoryLeavesOutTheTestsHeap(t *testing.T) {
	onBothClocks(t, func(t *testing.T) {
		ballast := make([]byte, 64<<20)
		used, err := strconv.Atoi(Start(t, 1).Dial().InfoField("used_memory"))
		if err != nil || used > len(ballast)/16 {
			t.Errorf("an empty server uses %d bytes (%v)", used, err)
		}
		runtime.KeepAlive(ballast)
	})
}

func TestJournalIsOn(t *testing.T) {
	onBothClocks(t, func(t *testing.T) { Start(t, 1).Dial().AwaitField("journal_active", "1") })
}

func TestSleepMovesTheServersClock(t *testing.T) {
	Run(t, func(t *testing.T) {
		c := Start(t, 2).Dial()
		c.Want("set k v px 60000", "OK")
		time.Sleep(time.Minute)
		c.AwaitField("expired_keys", "1")
	})
}
