package integration_test

import (
	"testing"
	"time"

	"vermilion/internal/server/servertest"
)

// TestContinuousHotKeyTracking lets hotkeys-top-k count a window of five minutes.
func TestContinuousHotKeyTracking(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		c.Want("hotkeys get", "null")
		c.Want("config set hotkeys-top-k 2 hotkeys-sampling-percentage 100 hotkeys-window-seconds 300", "OK")
		c.Want("hotkeys get", "*[]")
		for range 300 {
			c.Line("get none")
		}
		c.Want("select 3", "OK")
		c.Want("eval \"for i = 1, 900 do redis.call('get', KEYS[1]) end\" 1 hot", "null")
		c.Want("hotkeys start metrics 1 cpu", "-ERR continuous hot key tracking is enabled; set hotkeys-top-k to 0 to use HOTKEYS START")
		ts.Space.SetClockOffset(5 * time.Minute)
		const both = "*[*[$key $hot $db :3 $qps :3 ] *[$key $none $db :0 $qps :1 ] ]"
		c.Await("the loop's clock", func() bool { return servertest.Flat(c.Line("hotkeys get")) != "*[]" })
		c.Want("hotkeys get", both)
		c.Want("config set hotkeys-window-seconds 200", "OK")
		c.Want("hotkeys get", both) // unchanged until the next window completes
		c.Want("config set hotkeys-top-k 1", "OK")
		c.Want("hotkeys get", "*[*[$key $hot $db :3 $qps :3 ] ]")
		c.Want("flushdb", "OK")
		c.Want("hotkeys get", "*[]")
		c.Want("hotkeys reset", "OK")
		c.Want("config set hotkeys-top-k 0", "OK")
		c.Want("hotkeys get", "null")
	})
}
