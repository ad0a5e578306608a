package integration_test

import (
	"bytes"
	"os"
	"os/exec"
	"testing"
	"unsafe"

	"vermilion/internal/command"
	"vermilion/internal/server"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

const crashVariable = "VERMILION_TEST_CRASH"

// TestCrashReport runs itself in a subprocess that crashes.
func TestCrashReport(t *testing.T) {
	testclock.Real(t) // it crashes a process
	if what := os.Getenv(crashVariable); what != "" {
		crashHere(t, what)
	}
	for what, wants := range map[string][]string{
		"panic":    {"Guru Meditation: DEBUG PANIC called at Unix time ", "# Commandstats", `argv[1]: "panic"`},
		"assert":   {"=== ASSERTION FAILED ===\n", "# Memory"},
		"segfault": {"crashed by signal: 11", "debugCommand"},
		"handler":  {"Guru Meditation: ", `argv[0]: "GET"`, "# Server"},
		"memory":   {"crashed by signal: 11", `argv[0]: "GET"`},
		"secret":   {`argv[3]: "(redacted)"`},
		"hidden":   {`argv[0]: "GET"`, `argv[1]: "*redacted*"`, " user=*redacted* "},
	} {
		cmd := exec.Command(os.Args[0], "-test.run=^TestCrashReport$")
		cmd.Env = append(os.Environ(), crashVariable+"="+what)
		out, err := cmd.CombinedOutput()
		if code := cmd.ProcessState.ExitCode(); code != 1 || err == nil {
			t.Errorf("%s: exit status %d: %s", what, code, out)
		}
		for _, want := range append(wants, "=== REDIS BUG REPORT START: Cut & paste starting from here ===\n", "------ STACK TRACE ------",
			"------ CURRENT CLIENT INFO ------\nid=", "------ INFO OUTPUT ------\n# Server", "------ CLIENT LIST OUTPUT ------\nid=",
			"------ CONFIG DEBUG OUTPUT ------\n", "\nlazyfree-lazy-expire no\n", "=== REDIS BUG REPORT END.") {
			if !bytes.Contains(out, []byte(want)) {
				t.Errorf("%s: no %q in %s", what, want, out)
			}
		}
		for _, no := range []string{"survived", "sesame"} {
			if bytes.Contains(out, []byte(no)) {
				t.Errorf("%s: %q in %s", what, no, out)
			}
		}
	}
}

func crashHere(t *testing.T, what string) {
	ts := servertest.Start(t, 2, func(s *server.Server) {
		s.Override("get", nil) // GET stays bound, but has no handler
		s.Wrap("config|set", func(engine.Handler) engine.Handler { return nil })
		s.Cfg.Masterauth = "sesame"
	})
	ts.Log.SetFile("")
	c := ts.Dial()
	switch what {
	case "handler":
		c.Send("GET", "k")
	case "memory":
		ts.Override("get", func(*command.Ctx) { *unsafe.StringData("constant") = 0 })
		c.Send("GET", "k")
	case "hidden":
		ts.Cfg.HideUserDataFromLog = true
		c.Send("GET", "sesame")
	case "secret":
		c.Send("CONFIG", "SET", "requirepass", "sesame")
	default:
		c.Send("DEBUG", what)
	}
	c.Closed()
	t.Log("survived")
}
