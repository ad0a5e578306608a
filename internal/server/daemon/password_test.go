package daemon

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// A site is the directory of a server that is started repeatedly.
type site struct {
	t   *testing.T
	dir string
}

func newSite(t *testing.T, lines ...string) site {
	dir, err := os.MkdirTemp("", "site") // TempDir's path may be too long for a socket's address
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s := site{t, dir}
	s.write("redis.conf", strings.Join(append(lines, "port 0", "dir "+dir, "unixsocket "+s.path("s")), "\n")+"\n")
	return s
}

func (s site) path(name string) string { return filepath.Join(s.dir, name) }

func (s site) write(name, text string) {
	if err := os.WriteFile(s.path(name), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s site) read(name string) string {
	text, err := os.ReadFile(s.path(name))
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

// session starts the server, sends the commands and kills it. A command has the form "LINE | REPLY", or "FILE < TEXT" to
// write a file.
func (s site) session(args []string, commands ...string) {
	s.t.Helper()
	s.write("log", "")
	cmd := serve(s.t, s.path("log"), append([]string{s.path("redis.conf")}, args...)...)
	defer func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}()
	conn, err := net.Dial("unix", s.path("s"))
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close()
	c := servertest.NewClient(s.t, conn)
	for _, command := range commands {
		if name, text, ok := strings.Cut(command, " < "); ok {
			s.write(name, text)
			continue
		}
		line, want, _ := strings.Cut(command, " | ")
		if got := servertest.Flat(c.Line(line)); !strings.Contains(got, want) {
			s.t.Errorf("%s: got %s, want %s; the configuration is:\n%s", line, got, want, s.read("redis.conf"))
		}
	}
}

// wantRefusal checks that the server does not start, and that its output has all the parts.
func (s site) wantRefusal(parts ...string) {
	s.t.Helper()
	got := run(s.t, s.path("redis.conf"), "--unixsocket", "", "--logfile", "") // if it did start, it would have no port
	if strings.Contains(got.stdout, "not listen anywhere") {
		s.t.Errorf("the configuration is accepted: %+v", got)
	}
	for _, part := range parts {
		if got.status != 1 || !strings.Contains(got.stdout+got.stderr, part) {
			s.t.Errorf("got %+v, want a refusal with %q", got, part)
		}
	}
}

func TestDefaultUserCannotCancelPassword(t *testing.T) {
	for _, password := range []string{"nopass", ">other", "#" + strings.Repeat("0", 64), ""} {
		user := "user default on " + password + " +@all"
		s := newSite(t, "requirepass word", user)
		s.wantRefusal("requirepass (line 1 of "+s.path("redis.conf"), "'user default' (line 2 of ")

		s = newSite(t, "requirepass word", "aclfile users.acl")
		s.write("users.acl", "user shop on >other\n")
		s.session(nil, "PING | NOAUTH", "AUTH word | OK", "ACL LOAD | OK", "RESET | RESET", "PING | NOAUTH")
		s.write("users.acl", "\n"+user)
		s.wantRefusal("requirepass (line 1 of ", "'user default' (line 2 of users.acl)")
	}
}

func TestACLLoadCannotCancelPassword(t *testing.T) {
	s := newSite(t, "aclfile users.acl")
	s.write("users.acl", "user default on nopass +@all\n")
	s.session(nil, "CONFIG SET requirepass word | OK", "ACL LOAD | has nopass", "RESET | RESET", "PING | NOAUTH")
}

func TestPasswordIsEditedAfterRewrite(t *testing.T) {
	s := newSite(t)
	s.session(nil, "CONFIG REWRITE | OK")
	s.write("redis.conf", s.read("redis.conf")+"requirepass old\n")
	s.session(nil, "PING | NOAUTH", "AUTH old | OK", "CONFIG REWRITE | OK")
	s.write("redis.conf", strings.ReplaceAll(s.read("redis.conf"), `"old"`, "new"))
	s.session(nil, "AUTH old | WRONGPASS", "AUTH new | OK")
}

func TestRewrittenPasswordsSurviveRestart(t *testing.T) {
	for change, after := range map[string][]string{
		"ACL SETUSER default resetpass >new": {"AUTH old | WRONGPASS", "AUTH new | OK"},
		"ACL SETUSER default >new":           {"AUTH old | OK", "AUTH new | OK"},
		"CONFIG SET requirepass new":         {"AUTH old | WRONGPASS", "AUTH new | OK"},
		"ACL SETUSER default nopass":         {"PING | PONG"},
	} {
		for _, line := range []string{"requirepass old", "requirepass-file secret", "include more.conf"} {
			s := newSite(t)
			s.write("secret", "old\n")
			s.write("more.conf", "requirepass old\n")
			s.write("redis.conf", s.read("redis.conf")+line)
			s.session(nil, "AUTH old | OK", change+" | OK", "CONFIG REWRITE | OK")
			s.session(nil, after...)
		}
	}
	s, option := newSite(t), []string{"--requirepass", "old"}
	s.session(option, "AUTH old | OK", "CONFIG SET requirepass new | OK", "CONFIG REWRITE | OK")
	s.session(option, "AUTH old | WRONGPASS", "AUTH new | OK")
	s.write("redis.conf", s.read("redis.conf")+"requirepass third\n")
	s.wantRefusal("give different passwords")
}

// A password that replaces requirepass survives a restart, but does not hide a later edit of requirepass.
func TestReplacedPasswordIsEdited(t *testing.T) {
	for _, c := range []struct{ line, change, save string }{
		{"", "ACL SETUSER default resetpass >new", "CONFIG REWRITE"},
		{"aclfile users.acl", "ACL SETUSER default resetpass >new", "ACL SAVE"},
		{"aclfile users.acl", "CONFIG SET requirepass new", "ACL SAVE"},
	} {
		s := newSite(t, "requirepass old", c.line)
		s.write("users.acl", "")
		s.session(nil, "AUTH old | OK", c.change+" | OK", c.save+" | OK")
		s.session(nil, "AUTH old | WRONGPASS", "AUTH new | OK", c.save+" | OK")
		s.session(nil, "AUTH old | WRONGPASS", "AUTH new | OK")
		s.write("redis.conf", s.read("redis.conf")+"requirepass third\n")
		s.wantRefusal("requirepass (line ", "'user default' (line ", "give different passwords")
	}
}

func TestSavedUserFollowsPassword(t *testing.T) {
	s := newSite(t, "requirepass old", "aclfile users.acl")
	s.write("users.acl", "")
	s.session(nil, "AUTH old | OK", "ACL SAVE | OK", "CONFIG SET requirepass new | OK", "CONFIG REWRITE | OK")
	s.session(nil, "AUTH old | WRONGPASS", "AUTH new | OK")
}

func TestRewriteWarnsOfStaleACLFile(t *testing.T) {
	s := newSite(t, "requirepass old", "aclfile users.acl")
	s.write("users.acl", "user default on >old +@all\n")
	s.session(nil, "AUTH old | OK", "CONFIG SET requirepass new | OK", "CONFIG REWRITE | OK", "ACL SAVE | OK")
	if log := s.read("log"); !strings.Contains(log, "Run ACL SAVE") {
		t.Errorf("the log has no warning:\n%s", log)
	}
	s.session(nil, "AUTH old | WRONGPASS", "AUTH new | OK")
}

func TestPasswordFileIsEditedBeforeRewrite(t *testing.T) {
	for _, changes := range [][]string{
		{"CONFIG SET requirepass second | OK"},
		{"ACL SETUSER default >second | OK", "ACL SETUSER default <first | OK"},
	} {
		s := newSite(t, "requirepass-file secret")
		s.write("secret", "first\n")
		s.session(nil, slices.Concat([]string{"AUTH first | OK"}, changes, []string{"secret < second", "CONFIG REWRITE | OK"})...)
		s.session(nil, "AUTH first | WRONGPASS", "AUTH second | OK")
		s.write("secret", "third\n")
		s.session(nil, "AUTH second | WRONGPASS", "AUTH third | OK")
	}
}

func TestPasswordFileIsRotated(t *testing.T) {
	for save, line := range map[string]string{"CONFIG REWRITE": "", "ACL SAVE": "aclfile users.acl"} {
		s := newSite(t, "requirepass-file secret", line)
		s.write("users.acl", "")
		s.write("secret", "old\n")
		s.session(nil, "AUTH old | OK", "ACL SETUSER default -keys | OK", save+" | OK")
		s.write("secret", "new\n")
		s.session(nil, "AUTH old | WRONGPASS", "AUTH new | OK", "KEYS * | NOPERM")
		s.write("redis.conf", strings.Replace(s.read("redis.conf"), "requirepass-file", "#", 1))
		s.wantRefusal("needs a password from requirepass")
	}
}
