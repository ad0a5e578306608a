// Package crash kills the server in the middle of its work and looks at what comes back.
//
//	writers ──SET w3:17──> server <── BGREWRITEAOF, BGSAVE
//	   │ acknowledged: 16      │
//	   └── kill -9 ────────────┘ restart: w3's keys are 1..n without a gap
//
// Each writer is one connection that writes its keys one after the other, some of them in transactions. Whatever the
// policy, what is there after the restart is a prefix of what each writer sent; under appendfsync always it has all
// that was acknowledged. A kill of the process takes nothing from the system, so only a busy disk lets everysec lose
// anything here.
//
//	VERMILION_SCALE=25 go test ./test/crash    500 kills for each policy
package crash
