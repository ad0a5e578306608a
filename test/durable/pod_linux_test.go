package durable

import (
	"path/filepath"
	"strings"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// TestPodApply runs the job with which the Helm chart changes a group's users and settings.
func TestPodApply(t *testing.T) {
	t.Parallel()
	const (
		node      = "user node on >secret ~* &* +@all\n"
		settings1 = "user chart-settings-1 off\n"
		settings2 = "user chart-settings-2 off\ntimeout 2000\n"
		users1    = node + "user chart-users-1 off\nrequirepass old\n"
		users2    = node + "user chart-users-2 off\nrequirepass new\n"
	)
	g := grouptest.New(t, grouptest.Options{ElectionTimeout: grouptest.SteadyTimeout})
	g.Passwords = []string{"old", "new"}
	var files []string
	for _, n := range g.Nodes {
		file := filepath.Join(t.TempDir(), "redis.conf")
		writeFile(t, file, settings1+users1)
		files = append(files, file)
		n.Args = []string{"--include", file}
		n.Start(t)
	}
	var servers []string
	for _, n := range g.Nodes {
		servers = append(servers, n.Addr)
	}
	apply := func(wantSuccess bool, args ...string) {
		t.Helper()
		g.AwaitHealthy(t)
		args = append([]string{"apply", "--servers", strings.Join(servers, ",")}, args...)
		cmd := oracle.ToolCommand(t, "redis-pod", args...)
		cmd.Env = append(cmd.Environ(), "NODE_PASSWORD=secret")
		output, err := cmd.CombinedOutput()
		if (err == nil) != wantSuccess || strings.Contains(string(output), "gave up") == wantSuccess {
			t.Fatalf("redis-pod %s: %v\n%s", args, err, output)
		}
	}
	check := func(timeout, password string, hasExtraUser bool) {
		t.Helper()
		for name, want := range map[string]string{"timeout": timeout, "requirepass": password} {
			if got := g.Must(t, "CONFIG", "GET", name).String(); !strings.Contains(got, `"`+want+`"`) {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
		users := g.Must(t, "ACL", "USERS").String()
		if strings.Contains(users, "extra") != hasExtraUser || strings.Count(users, "chart-") != 2 {
			t.Fatalf("the users are %s; want two stamps, and the user extra: %v", users, hasExtraUser)
		}
	}

	g.Must(t, "ACL", "SETUSER", "extra")
	g.Must(t, "CONFIG", "SET", "timeout", "1000")
	apply(true, "chart-settings-1", "chart-users-1")
	check("1000", "old", true)

	// An old pod sees the new ConfigMap, but keeps its passwords.
	writeFile(t, files[1], settings2+users1)
	apply(false, "chart-settings-2", "chart-users-2", "--timeout=0")
	check("1000", "old", true)

	apply(true, "chart-settings-2", "chart-users-1")
	check("2000", "old", true)

	g.Must(t, "CONFIG", "SET", "timeout", "3000")
	writeFile(t, files[0], settings2+users2)
	apply(true, "chart-settings-2", "chart-users-2")
	check("3000", "new", false)

	apply(true, "chart-settings-1", "chart-users-1") // a rollback
	check("0", "old", false)
}
