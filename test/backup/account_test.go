package backup

import (
	"strings"
	"testing"

	"vermilion/internal/tools/backup/archive"
	"vermilion/test/tooltest"
)

// replicaPrivileges are the documented rules for Redis and Valkey.
var replicaPrivileges = strings.Replace(archive.Privileges, "+replread", "+psync +replconf", 1)

// Vermilion does not count the program as a replica, whether its user has the rights of a reader or of a replica.
func TestAccounts(t *testing.T) {
	for name, rules := range map[string]string{"reader": archive.Privileges, "replica": replicaPrivileges} {
		tooltest.Case(t, name, func(t *testing.T) {
			r, s := inDirectory(t), serve(t, tooltest.Ours(t))
			s.Client(t).Must(t, strings.Fields("ACL SETUSER backup on >secret "+rules)...)
			source := "redis://backup:secret@" + s.Addr
			r.follow(source)
			r.awaitBase(1)
			r.record(s, "SET key value")
			wantInfo(t, s, "connected_backups", "1")
			wantInfo(t, s, "connected_slaves", "0")
			if out, err := r.once("base", source); err != nil {
				t.Errorf("take another base: %v\n%s", err, out)
			}
		})
	}
}
