package config

import (
	"strings"
	"testing"

	"vermilion/internal/testutil/texttest"
)

var secretNames = []string{
	"requirepass", "masterauth", "raft-join-token", "tls-key-file-pass", "tls-alt-key-file-pass",
	"tls-client-key-file-pass",
}

func TestSecretFilesAsSaved(t *testing.T) {
	for _, name := range secretNames {
		texttest.CheckSecret(t, "a wört", func(path string) (string, error) {
			c, err := Load([]string{"x", "--" + name + "-file", path}, Host{})
			return getMap(c, name)[name], err
		})
	}
}

func TestSecretSourcesThatDisagree(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "secret", "filed\n")
	for _, c := range []struct{ text, args, want string }{
		{"\nrequirepass typed", "--requirepass-file|secret", "requirepass (line 2 of *) and requirepass-file (the command line)"},
		{"masterauth-file secret", "--primaryauth|typed", "masterauth (the command line) and masterauth-file (line 1 of *)"},
		{"requirepass typed", "--requirepass|", "requirepass (line 1 of *) gives the server a password, but the empty " +
			"requirepass (the command line)"},
		{"requirepass-file secret", "--requirepass-file|", "the empty requirepass-file (the command line)"},
		{"", "--requirepass-file|", "requirepass-file (the command line) names no file"},
		{`requirepass-file ""`, "--hz|5", "requirepass-file (line 1 of *) names no file"},
		{"requirepass filed", "--requirepass-file|secret", ""},
		{"requirepass typed", "--requirepass||--requirepass-file|secret", ""},
		{`requirepass ""`, "--requirepass|filed", ""},
	} {
		path := write(t, dir, "redis.conf", c.text)
		got, err := Load(append([]string{"x", path}, strings.Split(c.args, "|")...), testHost(dir))
		if c.want == "" && (err != nil || got.Requirepass != "filed") {
			t.Errorf("%+v: requirepass is %q: %v", c, got.Requirepass, err)
		}
		if c.want != "" && (err == nil || !strings.Contains(err.Error(), strings.ReplaceAll(c.want, "*", path))) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestRewriteLeavesSecretsInTheirFiles(t *testing.T) {
	for _, name := range secretNames {
		dir := t.TempDir()
		write(t, dir, "secret", "first\n")
		write(t, dir, "more.conf", name+"-file secret\n")
		path := write(t, dir, "redis.conf", "include more.conf\n")
		c := load(t, dir, path)
		check := func(want string, isCopied bool) {
			t.Helper()
			if err := rewrite(c, RewriteOptions{}); err != nil {
				t.Fatal(err)
			}
			text := readDoc(t, path)
			if got := getMap(load(t, dir, path), name)[name]; got != want || strings.Contains(text, name+" ") != isCopied {
				t.Errorf("%s is %q after a restart, want %q; the file is:\n%s", name, got, want, text)
			}
		}
		check("first", false)
		write(t, dir, "secret", "second\n")
		check("second", false)
		setText(c, name, "second")
		check("second", false)
		setText(c, name, "third")
		write(t, dir, "secret", "third\n")
		check("third", false)
		setText(c, name, "typed")
		check("typed", true)
	}
}

func TestRewriteLeavesSecretsInIncludedFiles(t *testing.T) {
	for _, name := range secretNames {
		dir := t.TempDir()
		write(t, dir, "more.conf", name+" first\n")
		path := write(t, dir, "redis.conf", "include more.conf\n")
		c := load(t, dir, path)
		check := func(included, want string, isCopied bool) {
			t.Helper()
			write(t, dir, "more.conf", included+"\n")
			if err := rewrite(c, RewriteOptions{}); err != nil {
				t.Fatal(err)
			}
			text := readDoc(t, path)
			if got := getMap(load(t, dir, path), name)[name]; got != want || strings.Contains(text, name+" ") != isCopied {
				t.Errorf("%s is %q after a restart, want %q; the file is:\n%s", name, got, want, text)
			}
		}
		check(name+" first", "first", false)
		check(name+" second", "second", false)
		check("", "first", true)
		setText(c, name, "typed")
		check(name+" second", "typed", true)
		check(name+" typed", "typed", false)
		check(name+" typed\nuser gone on", "typed", true) // the file is inlined
		check("", "typed", true)
	}
}

func TestInvisibleEndOfSecretIsNamed(t *testing.T) {
	for _, name := range secretNames {
		for value, want := range map[string]string{"a\r": "a line end", "\ufeffa": "a byte order mark", "a b": ""} {
			var warnings string
			c, err := Load([]string{"x", "--" + name, value}, Host{Warn: func(_ *Config, text string) { warnings += text }})
			if err != nil {
				t.Fatal(err)
			}
			setText(c, name, value+value)
			if n := strings.Count(warnings, name+" begins or ends with "+want); (n == 2) != (want != "") {
				t.Errorf("%s %q: the warnings are %q", name, value, warnings)
			}
		}
	}
}

func TestPasswordVariables(t *testing.T) {
	dir := t.TempDir()
	file := write(t, dir, "secret", "filed\n")
	t.Setenv("REDIS_PASSWORD", "word")
	if c := load(t, dir, "--hz", "5"); c.Requirepass != "" {
		t.Error("a server outside the image reads REDIS_PASSWORD")
	}
	passwordVariables = "yes"
	t.Cleanup(func() { passwordVariables = "no" })
	for _, c := range []struct{ password, file, args, want string }{
		{"word", "", "", "word"},
		{"", file, "", "filed"},
		{"", "", "", ""},
		{"word", file, "--requirepass own", "own"},
		{"word", "", "--sentinel", ""},
		{"word", file, "", "REDIS_PASSWORD and REDIS_PASSWORD_FILE give different values; remove one of them"},
		{"", dir, "", "REDIS_PASSWORD_FILE: can't read " + dir + ": Is a directory"},
	} {
		t.Setenv("REDIS_PASSWORD", c.password)
		t.Setenv("REDIS_PASSWORD_FILE", c.file)
		cfg, err := Load(append([]string{"x"}, strings.Fields(c.args)...), testHost(dir))
		got := cfg.Requirepass
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
		if strings.Contains(cfg.Rewritten("", RewriteOptions{}), "requirepass") != (c.want == "own") {
			t.Errorf("%+v: the rewritten file is:\n%s", c, cfg.Rewritten("", RewriteOptions{}))
		}
	}
}
