package integration_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"vermilion/internal/base/crash"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// TestCrashReportOfGoroutine runs itself in a subprocess, in which a goroutine panics with the gate held exclusively.
func TestCrashReportOfGoroutine(t *testing.T) {
	testclock.Real(t) // it crashes a process
	if what := os.Getenv(crashVariable); what != "" {
		ts := servertest.Start(t, 1)
		ts.Log.SetFile("")
		crash.SetReporter(ts.ReportGoroutinePanic)
		go func() {
			ts.Space.NewWorker().CloseGate()
			ts.Cfg.HideUserDataFromLog = what == "hidden"
			if what == "index" {
				defer crash.GuardIndex("shop")
			} else {
				defer crash.GuardKey([]byte("user:1"))
			}
			panic("a defect")
		}()
		select {}
	}
	for what, subject := range map[string]string{
		"key": `key "user:1"`, "index": `index "shop"`, "hidden": `key "*redacted*"`,
	} {
		cmd := exec.Command(os.Args[0], "-test.run=^TestCrashReportOfGoroutine$")
		cmd.Env = append(os.Environ(), crashVariable+"="+what)
		out, _ := cmd.CombinedOutput()
		if code := cmd.ProcessState.ExitCode(); code != 1 {
			t.Errorf("%s: exit status %d", what, code)
		}
		for _, want := range []string{
			"REDIS BUG REPORT START", "Guru Meditation: a defect", "The server was working on " + subject,
			"TestCrashReportOfGoroutine.func", "------ INFO OUTPUT ------\n# Server", "REDIS BUG REPORT END",
		} {
			if !strings.Contains(string(out), want) {
				t.Errorf("%s: no %q in %s", what, want, out)
			}
		}
	}
}
