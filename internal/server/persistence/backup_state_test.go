package persistence

import "testing"

// TestBackupState checks which subcommands are valid in each state, and when a sealed backup expires.
func TestBackupState(t *testing.T) {
	allowed := map[string]string{
		"idle": "start cleanup", "pending": "abort", "snapshotting": "abort", "incrementing": "seal abort",
		"sealed": "cleanup", "failed": "start cleanup",
	}
	for phase, name := range backupPhaseNames {
		s := backupState{phase: backupPhase(phase), end: 100}
		got := ""
		for _, subcommand := range []string{"start", "seal", "abort", "cleanup"} {
			if s.refusal(subcommand) == "" {
				got += " " + subcommand
			}
		}
		want := " " + allowed[name]
		if s.phase == backupSealing {
			want = " abort"
		}
		if got != want {
			t.Errorf("%s allows%s, want%s", name, got, want)
		}
		if s.expired(110, 0) || s.expired(109, 10) || s.expired(110, 10) != (name == "sealed") {
			t.Errorf("state %s: wrong result from expired", name)
		}
	}
}
