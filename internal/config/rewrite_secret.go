package config

import (
	"os"
	"slices"
	"strings"

	"vermilion/internal/base/fsys"
)

// A rewrite leaves each secret where the operator keeps it, because a copy in the main file would override later edits.

// withSecretFilesRead returns a copy of c for which the present contents of the secrets' files count as external. An
// operator may edit such a file after CONFIG SET as well as before.
func (c *Config) withSecretFilesRead() *Config {
	d := c.Copy()
	for _, s := range c.secrets() {
		if value := c.rereadSecret(s.name, *s.file); value != "" {
			d.external = append(slices.Clip(d.external), Pair{s.name, value})
		}
	}
	return d
}

// rereadSecret returns what the file of a secret holds now, or "" if there is none that can be read again.
func (c *Config) rereadSecret(name, path string) string {
	if name == "requirepass" && c.password.fromVariable {
		path = os.Getenv("REDIS_PASSWORD_FILE")
	}
	if path == "" || !fsys.IsRegular(c.FS(), c.Resolve(path)) {
		return ""
	}
	value, err := c.readSecret(path)
	if err != nil {
		return ""
	}
	return value
}

// PasswordAfterRewrite returns the value that requirepass has at a start from the rewritten file, and whether that file
// lacks it. An edit of the password's own file counts only if the default user accepts the new password.
func (c *Config) PasswordAfterRewrite(accepts func(password []byte) bool) (password string, isElsewhere bool) {
	filed := c.rereadSecret("requirepass", c.RequirepassFile)
	switch {
	case filed != "" && (filed == c.Requirepass || (c.PasswordIsExternal() && accepts([]byte(filed)))):
		return filed, true
	case c.password.isOverride && c.RequirepassFile == "" && c.Requirepass != c.password.value:
		return c.password.value, true
	}
	return c.Requirepass, c.PasswordIsExternal()
}

// PasswordAtRestart returns the value that requirepass would have at a start from the files as they are. If they cannot
// be read, it returns the value at the last start. Any goroutine may call it.
func (c *Config) PasswordAtRestart() string {
	if reloaded, err := c.Reload(); err == nil {
		return reloaded.Requirepass
	}
	return c.password.value
}

// noteIncludedSecret records whether an included file has just set a secret, or the name of its file.
func (l *loader) noteIncludedSecret(p *Param) {
	isSecret := func(s secretParam) bool { return s.name == strings.TrimSuffix(p.Name, "-file") }
	l.c.includedSecrets = slices.DeleteFunc(l.c.includedSecrets, func(s Pair) bool { return s.Name == p.Name })
	if l.depth > 0 && slices.ContainsFunc(l.c.secrets(), isSecret) {
		l.c.includedSecrets = append(l.c.includedSecrets, Pair{p.Name, p.val.get()})
	}
}

// leftToIncludes returns the secrets that the files included by text gave at the start and still give, unless a command
// has set a value that those files never had.
func (c *Config) leftToIncludes(text string) (names []string) {
	if len(c.includedSecrets) == 0 {
		return nil
	}
	included, err := c.readBack(RewriteText(text, func(w *Rewriter) {
		for _, s := range c.includedSecrets {
			w.Processed(s.Name)
		}
	}))
	if err != nil {
		return nil
	}
	for _, s := range c.includedSecrets {
		value, now := c.lookup(s.Name).val.get(), included.lookup(s.Name).val.get()
		if now != "" && (value == s.Value || value == now) {
			names = append(names, s.Name)
		}
	}
	return names
}
