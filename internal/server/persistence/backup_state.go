package persistence

// backupPhase is the state of a backup.
type backupPhase uint8

const (
	backupIdle         backupPhase = iota
	backupPending                  // waiting for another snapshot to end
	backupSnapshotting             // writing the base file
	backupIncrementing             // appending writes until BACKUP SEAL
	// new commands are no longer appended to the backup; buffered data is being written and synced
	backupSealing
	backupSealed
	backupFailed
)

var backupPhaseNames = [...]string{
	"idle", "pending", "snapshotting", "incrementing", "incrementing", "sealed", "failed",
}

// backupState is the state that BACKUP STATUS reports. It determines which subcommands are valid.
//
//	idle ──START──> pending ──> snapshotting ──> incrementing ──SEAL──> sealed ──CLEANUP, backup-sealed-ttl──> idle
//	                   └─────────────┴───ABORT, failure──┴──> failed
//
// From the failed state, START leads to pending and CLEANUP leads to idle. While SEAL waits for the disk
// (backupSealing), STATUS still reports incrementing, because Redis has no state between incrementing and sealed.
type backupState struct {
	phase      backupPhase
	reason     string // why the backup failed
	start, end int64  // Unix times in seconds of the snapshot's start and of SEAL; 0 if not reached yet
}

// active reports whether a backup is in progress.
func (s *backupState) active() bool { return s.phase >= backupPending && s.phase <= backupSealing }

// refusal returns the error reply for a subcommand that is invalid in the current state, or "".
func (s *backupState) refusal(subcommand string) string {
	switch {
	case subcommand == "start" && s.active():
		return "ERR A backup is already in progress, ABORT it first"
	case subcommand == "start" && s.phase == backupSealed:
		return "ERR A sealed backup exists, CLEANUP it first"
	case subcommand == "seal" && s.phase == backupSealing:
		return "ERR The backup is being sealed"
	case subcommand == "seal" && s.phase != backupIncrementing:
		return "ERR No backup ready to seal (must be in the incrementing state)"
	case subcommand == "abort" && !s.active():
		return "ERR No backup in progress"
	case subcommand == "cleanup" && s.active():
		return "ERR Backup is in progress"
	}
	return ""
}

// expired reports whether the backup was sealed at least ttl seconds ago. nowSec is the current Unix time. A ttl of 0
// means no expiry.
func (s *backupState) expired(nowSec, ttl int64) bool {
	return s.phase == backupSealed && ttl != 0 && nowSec-s.end >= ttl
}
