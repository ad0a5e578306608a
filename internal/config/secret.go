package config

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/base/textfile"
)

// A secretParam is a parameter whose value may be in a file, which the parameter with the suffix "-file" names.
type secretParam struct {
	name        string
	value, file *string
	external    *[]Pair // the values that are kept outside the configuration
}

// A Secret is like a parameter with a "-file" counterpart, for a value that is not part of Config, such as a password
// that a Sentinel logs in with. In the methods of Config, name is the directive that gives the value.
type Secret struct {
	Value, File string
	external    []Pair
}

func (s *Secret) param(name string) secretParam {
	return secretParam{name, &s.Value, &s.File, &s.external}
}

// LoadSecret sets a secret from its file, if it has one. The origins describe the lines that have given the value and
// the file, for errors.
func (c *Config) LoadSecret(name string, s *Secret, valueOrigin, fileOrigin string) error {
	return c.loadSecret(s.param(name), valueOrigin, fileOrigin)
}

// SecretChanged must be called after a command has set the value of a secret.
func (c *Config) SecretChanged(name string, s *Secret) { c.secretChanged(s.param(name)) }

// Stored returns what is to be written to the configuration file: the value or the file, not both.
func (s *Secret) Stored(name string) (value, file string) { return s.param(name).stored() }

func (c *Config) secrets() []secretParam {
	return []secretParam{
		{"requirepass", &c.Requirepass, &c.RequirepassFile, &c.external},
		{"masterauth", &c.Masterauth, &c.MasterauthFile, &c.external},
		{"raft-join-token", &c.RaftJoinToken, &c.RaftJoinTokenFile, &c.external},
		{"tls-key-file-pass", &c.TlsKeyFilePass, &c.TlsKeyFilePassFile, &c.external},
		{"tls-alt-key-file-pass", &c.TlsAltKeyFilePass, &c.TlsAltKeyFilePassFile, &c.external},
		{"tls-client-key-file-pass", &c.TlsClientKeyFilePass, &c.TlsClientKeyFilePassFile, &c.external},
	}
}

// SecretFiles returns the parameters that name the file of a secret, with the paths resolved.
func (c *Config) SecretFiles() (files []Pair) {
	for _, s := range c.secrets() {
		if *s.file != "" {
			files = append(files, Pair{s.name + "-file", c.Resolve(*s.file)})
		}
	}
	return files
}

// passwordVariables is set to "yes" by a linker flag in the build for the container image. Elsewhere, REDIS_PASSWORD
// is likely to be meant for a client of another server.
var passwordVariables = "no"

// givenPassword describes requirepass as it was loaded.
type givenPassword struct {
	value        string
	origin       string // such as "requirepass (line 3 of redis.conf)"
	isOverride   bool   // from the command line or standard input
	fromVariable bool
}

// loadSecrets reads the secrets that are not in the configuration itself, once all its lines have been applied.
func (l *loader) loadSecrets() error {
	c := l.c
	for _, s := range c.secrets() {
		if err := c.loadSecret(s, l.origin(s.name), l.origin(s.name+"-file")); err != nil {
			return err
		}
	}
	name := "requirepass"
	if c.RequirepassFile != "" {
		name += "-file"
	}
	from := l.setAt[name].source
	c.password = givenPassword{c.Requirepass, l.origin(name), from == commandLineSource || from == stdinSource, false}
	switch {
	case c.Requirepass != "":
	case l.passwordOrigin != "": // an unset variable in a start script is the usual cause
		return fmt.Errorf("%s gives the server a password, but the empty %s takes it away; remove one of them",
			l.passwordOrigin, l.emptyPasswordOrigin)
	case l.setAt["requirepass-file"] != place{}:
		return fmt.Errorf("%s names no file, which would leave the server without a password; give it a path, or "+
			"remove it", l.origin("requirepass-file"))
	case passwordVariables == "yes" && !c.Sentinel:
		return c.loadPasswordVariables()
	}
	return nil
}

// notePassword records where requirepass or requirepass-file has just been set.
func (l *loader) notePassword(p *Param) {
	switch {
	case p.Name != "requirepass" && p.Name != "requirepass-file":
	case p.val.get() != "":
		l.passwordOrigin = l.origin(p.Name)
	default:
		l.emptyPasswordOrigin = l.origin(p.Name)
	}
}

// origin describes the last line that has set a parameter.
func (l *loader) origin(name string) string { return fmt.Sprintf("%s (%s)", name, l.setAt[name]) }

// loadSecret sets a secret from its file, if it has one. The origins name the two in errors.
func (c *Config) loadSecret(s secretParam, valueOrigin, fileOrigin string) error {
	if *s.file == "" {
		c.warnAboutEnds(s)
		return nil
	}
	value, err := c.readSecret(*s.file)
	if err != nil {
		return fmt.Errorf("%s: can't read %s: %s", fileOrigin, *s.file, logfile.Strerror(err))
	}
	if *s.value != "" && *s.value != value {
		return fmt.Errorf("%s and %s give different values; remove one of them", valueOrigin, fileOrigin)
	}
	*s.value = value
	s.noteExternal()
	return nil
}

func (c *Config) readSecret(path string) (string, error) {
	data, err := fsys.ReadFile(c.FS(), c.Resolve(path))
	if err != nil {
		return "", err
	}
	return textfile.DecodeSecret(data)
}

// loadPasswordVariables sets requirepass from the environment. An empty variable counts as unset.
func (c *Config) loadPasswordVariables() error {
	password, path := os.Getenv("REDIS_PASSWORD"), os.Getenv("REDIS_PASSWORD_FILE")
	origin := "REDIS_PASSWORD"
	s := secretParam{"requirepass", &password, &path, &c.external}
	if err := c.loadSecret(s, origin, "REDIS_PASSWORD_FILE"); err != nil {
		return err
	}
	if path != "" {
		origin = "REDIS_PASSWORD_FILE"
	}
	if password != "" {
		c.Requirepass, c.password = password, givenPassword{value: password, origin: origin, fromVariable: true}
		s.noteExternal()
	}
	return nil
}

// addSecretHooks registers the hooks for CONFIG SET of a secret.
func (c *Config) addSecretHooks() {
	for _, s := range c.secrets() {
		c.OnChange(func() error {
			c.secretChanged(s)
			return nil
		}, s.name)
	}
}

// secretChanged checks whether a new value is in the secret's file. To change a secret without a restart, an operator
// edits its file and then sets the same value.
func (c *Config) secretChanged(s secretParam) {
	c.warnAboutEnds(s)
	if *s.file == "" {
		return
	}
	if value, err := c.readSecret(*s.file); err == nil && value == *s.value {
		s.noteExternal()
	}
}

// warnAboutEnds warns about what a shell may have copied from a file along with a secret. It is no error, because Redis
// accepts such secrets, and clients that read the same file send them.
func (c *Config) warnAboutEnds(s secretParam) {
	if stray := textfile.InvisibleAtEnds(*s.value); stray != "" {
		c.warn(fmt.Sprintf("WARNING: %s begins or ends with %s, which counts as part of it. To read it from a file, "+
			"use %[1]s-file.", s.name, stray))
	}
}

// noteExternal records that the current value of a secret is kept outside the configuration.
func (s secretParam) noteExternal() {
	if !s.isExternal() {
		*s.external = append(slices.Clip(*s.external), Pair{s.name, *s.value}) // copies share the old list
	}
}

func (s secretParam) isExternal() bool { return slices.Contains(*s.external, Pair{s.name, *s.value}) }

// stored returns what is to be written to the configuration file: the value or the file, not both.
func (s secretParam) stored() (value, file string) {
	if s.isExternal() {
		return "", *s.file
	}
	return *s.value, ""
}

// PasswordIsExternal reports whether requirepass has come from a file of its own or from the environment. Neither it
// nor its hash may then be written to another file.
func (c *Config) PasswordIsExternal() bool {
	return slices.Contains(c.external, Pair{"requirepass", c.Requirepass})
}

// PasswordIsUnchanged reports whether requirepass has the value that it had at the start.
func (c *Config) PasswordIsUnchanged() bool { return c.Requirepass == c.password.value }

// PasswordOrigin names the source of requirepass. If yields is set, a password in the configuration takes precedence.
func (c *Config) PasswordOrigin() (origin string, yields bool) {
	if c.Requirepass != c.password.value {
		return "requirepass (as set by CONFIG SET)", false
	}
	return cmp.Or(c.password.origin, "requirepass"), c.password.fromVariable
}

// withoutExternalSecrets returns a copy of c to be written to the file. Each secret has a value or a file, not both.
func (c *Config) withoutExternalSecrets() *Config {
	d := c.Copy()
	for _, s := range d.secrets() {
		*s.value, *s.file = s.stored()
	}
	return d
}
