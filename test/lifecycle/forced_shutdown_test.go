package lifecycle

import "testing"

// SHUTDOWN FORCE stops a server even though its disk is full. Writes executed in the same event loop iteration are
// lost, so they must not be acknowledged.
func TestForcedShutdownOnFullDisk(t *testing.T) {
	for _, state := range states {
		for _, event := range events {
			if state.name != "the disk is full" || event.name != "SHUTDOWN FORCE" {
				continue
			}
			for range 40 { // about one attempt in eight has a write in that iteration
				t.Run("", func(t *testing.T) {
					t.Parallel()
					visit(t, true, state, event)
				})
			}
		}
	}
}
