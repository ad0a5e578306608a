package config

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"vermilion/internal/base/textfile"
)

// FuzzLoad checks that any accepted configuration survives a rewrite and reload unchanged.
func FuzzLoad(f *testing.F) {
	f.Add([]byte(rewriteInput))
	f.Add([]byte("save 1 2\nsave \"\"\nbind \"\"\nport 0x\n"))
	f.Add([]byte("masterauth \"a\\x00b\"\nmaxmemory-clients 5%\nproc-title-template {title}{{\n"))
	f.Add([]byte("bind \"\" p"))
	f.Add([]byte("client-output-buffer-limit normal 99999999999gb 1 1\nsentinel x\nuser a\nreplicaof a 1"))
	f.Fuzz(func(t *testing.T, conf []byte) {
		decoded, _ := textfile.Decode(conf) // Load reports the error
		lower := bytes.ToLower([]byte(decoded))
		// Skip directives that would open arbitrary files, and escapes that could spell them.
		for _, w := range []string{"include", "logfile", "\\", "'", "dir"} {
			if bytes.Contains(lower, []byte(w)) {
				t.Skip()
			}
		}
		c, err := Load([]string{"x", "-"}, fuzzHost(conf))
		if err != nil {
			return
		}
		text := c.Rewritten(decoded, RewriteOptions{})
		again, err := Load([]string{"x", "-"}, fuzzHost([]byte(text)))
		if err != nil {
			t.Fatalf("rewritten configuration is refused: %v\n%s", err, text)
		}
		if diff := cmp.Diff(getMap(c, "*"), getMap(again, "*")); diff != "" {
			t.Errorf("rewritten and read again (-before +after):\n%s\n%s", diff, text)
		}
		if twice := again.Rewritten(text, RewriteOptions{}); strings.TrimSpace(twice) != strings.TrimSpace(text) {
			t.Errorf("a second rewrite changes the file:\n%s", cmp.Diff(text, twice))
		}
	})
}

func fuzzHost(stdin []byte) Host {
	return Host{
		Stdin: bytes.NewReader(stdin),
		Getwd: func() (string, error) { return "/", nil },
		Chdir: func(string) error { return nil },
	}
}
