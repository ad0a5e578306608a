package cmdline

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"vermilion/internal/base/version"
	"vermilion/internal/net/tlsconf"
	"vermilion/internal/testutil/texttest"
	"vermilion/internal/tools/remote"
)

func TestRun(t *testing.T) {
	failure := errors.New("failed")
	results := map[string]error{"fail": failure, "misuse": Usage(failure), "three": WithStatus(3, failure)}
	for line, want := range map[string]struct {
		status int
		text   string // on stdout for status 0, and otherwise on stderr
	}{
		"":                  {2, "Usage: tool"},
		"--version":         {0, "tool " + version.Vermilion + "\n"},
		"other":             {2, "unknown command"},
		"do --help":         {0, "--cacertdir DIRECTORY"},
		"do":                {2, "tool: expected WHAT; see tool do --help\n"},
		"do it --insecure":  {0, ""},
		"do it --other":     {2, "unknown flag"},
		"do fail":           {1, "tool: failed\n"},
		"do misuse":         {2, "failed; see"},
		"do three":          {3, "tool: failed\n"},
		"completion bash":   {0, "__start_tool"},
		"__complete do --i": {0, "--insecure"},
	} {
		root, do := &cobra.Command{Use: "tool"}, &cobra.Command{Use: "do", Args: Operands("WHAT")}
		do.RunE = func(_ *cobra.Command, args []string) error { return results[args[0]] }
		TLSFlags(do.Flags(), "", new(tlsconf.Client))
		root.AddCommand(do)
		var out [2]strings.Builder
		status, _ := Run(root, strings.Fields(line), &out[0], &out[1])
		if text := out[min(status, 1)].String(); status != want.status || !strings.Contains(text, want.text) {
			t.Errorf("%q: got %d and %q, want %v", line, status, text, want)
		}
	}
}

func TestConnection(t *testing.T) {
	for _, test := range []struct {
		address, variable, flags, login string
		tls                             bool
	}{
		{"redis://u:p@host", "", "", "u:p", false},
		{"rediss://u:p@host", "env", "", "u:env", true},
		{"redis://u:p@host", "env", "--to-user v --to-password flag", "v:flag", false},
		{"sentinel://host/m", "", "", ":", false},
		{"sentinel://host/m", "", "--to-insecure", ":", true},
	} {
		t.Setenv("TEST_PASSWORD", test.variable)
		f := pflag.NewFlagSet("", pflag.ContinueOnError)
		c := ConnectionFlags(f, "to-", "TEST_PASSWORD")
		s, err := remote.Parse(test.address)
		if err := errors.Join(err, f.Parse(strings.Fields(test.flags))); err != nil {
			t.Fatal(err)
		}
		err = c.Apply(s)
		if err != nil || s.User+":"+s.Password != test.login || s.TLS != test.tls || (s.TLSConfig != nil) != test.tls {
			t.Errorf("%v: got %+v, %v", test, *s, err)
		}
	}
}

func TestLogger(t *testing.T) {
	var out strings.Builder
	log := NewLogger(&out).With("shard", 1)
	log.Warn(`key "k" differs`, "error", "two words")
	log.Debug("hidden")
	if want := ` WARN key "k" differs shard=1 error="two words"` + "\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %q, want the time and %q", &out, want)
	}
}

func TestTLSWithMixedServers(t *testing.T) {
	plain, secure, sentinel := &remote.Server{}, &remote.Server{TLS: true}, &remote.Server{Master: "m"}
	err := ApplyTLS(tlsconf.Client{Insecure: true}, plain, secure, sentinel)
	if err != nil || plain.TLS || secure.TLSConfig == nil || !sentinel.TLS || sentinel.TLSConfig == nil {
		t.Errorf("got %+v, %+v, %+v, %v", *plain, *secure, *sentinel, err)
	}
}

func TestMessagesTakeOneLine(t *testing.T) {
	const forged = "a\r\nINFO forged"
	var out strings.Builder
	NewLogger(&out).With("shard", forged).Warn(forged, "error", errors.New(forged))
	root := &cobra.Command{Use: "tool", RunE: func(*cobra.Command, []string) error { return errors.New(forged) }}
	Run(root, nil, &out, &out)
	if text := out.String(); strings.Count(text, "\n") != 2 || strings.Contains(text, "\r") {
		t.Errorf("got %q, want two lines", text)
	}
}

func TestPasswordFile(t *testing.T) {
	texttest.CheckSecret(t, "a wört", func(path string) (string, error) {
		f := pflag.NewFlagSet("test", pflag.ContinueOnError)
		c, server := ConnectionFlags(f, "source-", "TEST_PASSWORD"), new(remote.Server)
		if err := f.Parse([]string{"--source-password-file", path}); err != nil {
			return "", err
		}
		err := c.Apply(server)
		return server.Password, err
	})
}
