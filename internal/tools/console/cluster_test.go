package console

import (
	"strings"
	"testing"
	"time"
)

func TestTimeLeft(t *testing.T) {
	changes := []change{{CountsAsProgress: true, Count: 100, Keys: 3000}, {Count: 50}}
	for _, c := range []struct {
		slots, keys   int
		elapsed, want time.Duration
	}{
		{0, 0, time.Minute, 0},
		{50, 1500, time.Millisecond, 0},
		{25, 750, time.Minute, 3 * time.Minute},
		{100, 0, time.Minute, time.Minute}, // keys and slots are equal shares of the work
		{100, 4000, time.Minute, 0},        // clients have added keys
	} {
		state := jobState{Slots: c.slots, Keys: c.keys, Changes: changes}
		if got := state.timeLeft(c.elapsed); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// The topology view polls the status of migrations, which must work in read-only mode.
func TestMigrationStatusIsNotAWrite(t *testing.T) {
	for text, want := range map[string]bool{
		"CLUSTER GETSLOTMIGRATIONS": false, "cluster migration status all": false,
		"CLUSTER MIGRATION IMPORT 1 2": true, "CLUSTER MIGRATION CANCEL ALL": true, "CLUSTER MIGRATION": true,
	} {
		if got := command(strings.Fields(text)).isWrite(); got != want {
			t.Errorf("%s: isWrite() = %t", text, got)
		}
	}
}
