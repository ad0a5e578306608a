package tlsconf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/texttest"
)

func contents(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestFilesAsSaved(t *testing.T) {
	first := certtest.NewAuthority(t)
	pair := first.Issue("client")
	configure := func(c Client) (string, error) {
		_, err := c.Config()
		return "", err
	}
	t.Run("certificate", func(t *testing.T) {
		texttest.Check(t, contents(t, pair.Cert), "", func(path string) (string, error) {
			return configure(Client{Cert: path, Key: pair.Key})
		})
	})
	t.Run("key", func(t *testing.T) {
		texttest.Check(t, contents(t, pair.Key), "", func(path string) (string, error) {
			return configure(Client{Cert: pair.Cert, Key: path})
		})
	})
	t.Run("bundle", func(t *testing.T) {
		bundle := contents(t, first.File) + contents(t, certtest.NewAuthority(t).File)
		path := filepath.Join(t.TempDir(), "bundle.pem")
		if err := os.WriteFile(path, []byte(bundle), 0o600); err != nil {
			t.Fatal(err)
		}
		both, err := LoadCAs(path)
		if err != nil {
			t.Fatal(err)
		}
		texttest.Check(t, bundle, "true", func(path string) (string, error) {
			pool, err := LoadCAs(path)
			return fmt.Sprint(both.Equal(pool)), err
		})
	})
}

// Such files are what cat makes of certificates with byte order marks, or without a final line end.
func TestNoCAIsSkipped(t *testing.T) {
	ca := contents(t, certtest.NewAuthority(t).File)
	for cause, text := range map[string]string{
		"stray byte order mark": ca + "\ufeff" + ca,
		"joins two PEM blocks":  ca + strings.TrimSpace(ca) + ca,
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "f20e0b1e.0")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, c := range []Client{{CACert: path}, {CACertDir: dir}} {
			if _, err := c.Config(); err == nil || !strings.Contains(err.Error(), cause) {
				t.Errorf("%+v: got %v, want %q", c, err, cause)
			}
		}
	}
}
