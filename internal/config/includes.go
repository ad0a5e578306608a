package config

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"vermilion/internal/base/words"
)

// CONFIG REWRITE keeps include lines, but the included files may contradict the running configuration. For example,
// they may set a parameter that CONFIG SET has since reset to its default, or name a former master or a deleted user.
// In that case Redis writes a file that fails to load or yields a different configuration. To avoid this, if the file
// has includes, its new text is loaded as a test before it is written. The following candidates are tried in order,
// until one reproduces the running configuration:
//
//   - the file as Redis would write it;
//   - that file with the conflicting parameters moved to the end, where they override the included files;
//   - that file with the included files inlined.

// Rewritten returns the new contents of the configuration file, given its old contents.
func (c *Config) Rewritten(old string, o RewriteOptions) string {
	c = c.withSecretFilesRead().withoutExternalSecrets()
	if o.NoPassword { // the server would refuse to start with both
		c.Requirepass, c.RequirepassFile = "", ""
	}
	write := func(w *Rewriter) { c.rewrite(w, o) }
	if !slices.ContainsFunc(strings.Split(old, "\n"), func(line string) bool { return includePath(line) != "" }) {
		return RewriteText(old, write)
	}
	omitted := c.leftToIncludes(old)
	text := RewriteText(old, func(w *Rewriter) {
		w.omitted = omitted
		write(w)
	})
	reloaded, err := c.readBack(text)
	if err == nil {
		atEnd := c.differingParams(reloaded, omitted)
		kept, ok := o.withoutIncluded(reloaded.Directives)
		if ok && len(atEnd) == 0 && len(kept.ACL) == len(o.ACL) {
			return text
		}
		text = RewriteText(old, func(w *Rewriter) {
			w.atEnd, w.omitted = atEnd, omitted
			c.rewrite(w, kept)
		})
		if reloaded, err = c.readBack(text); ok && err == nil && len(c.differingParams(reloaded, omitted)) == 0 {
			return text
		}
	}
	c.warn("The included files were inlined into " + c.ConfigFile +
		" because they conflict with the running configuration")
	return RewriteText(c.inlineIncludes(old, 0), write)
}

// withoutIncluded returns o without the users and roles that included files declare, so that they are not declared
// twice. ok is false if an included file has a line that a later line cannot override: Sentinel state, or a user or
// role that has since changed.
func (o RewriteOptions) withoutIncluded(all []Directive) (kept RewriteOptions, ok bool) {
	o.ACL = slices.Clone(o.ACL)
	for _, d := range all {
		switch {
		case !d.Included:
		case d.Words[0] == "sentinel":
			return o, false
		case d.Words[0] == "user", d.Words[0] == "role":
			i := -1
			if o.Normalize != nil {
				i = slices.Index(o.ACL, o.Normalize(d.Words))
			}
			if i < 0 {
				return o, false
			}
			o.ACL = slices.Delete(o.ACL, i, i+1)
		}
	}
	return o, true
}

// includePath returns the path of an include line, or "" for any other line.
func includePath(line string) string {
	if words, _ := words.Strings(strings.Trim(line, "\r\n\t ")); len(words) == 2 && lower(words[0]) == "include" {
		return words[1]
	}
	return ""
}

// differingParams returns the names of the parameters whose values differ between c and reloaded, except the ignored.
func (c *Config) differingParams(reloaded *Config, ignored []string) (names []string) {
	for i, p := range c.params {
		if paramLines(p) != paramLines(reloaded.params[i]) && !slices.Contains(ignored, p.Name) {
			names = append(names, p.Name)
		}
	}
	return names
}

// paramLines returns the configuration file lines for the current value of p.
func paramLines(p *Param) string {
	w := newRewriter("")
	w.force = true
	p.val.rewrite(w, p.Name)
	return w.text()
}

// readBack parses a text of the configuration file as a new process would, but leaves the secrets in their files.
func (c *Config) readBack(text string) (*Config, error) {
	l := c.newProcess()
	l.skipSecrets = true
	return l.c, l.parse([]source{{c.ConfigFile, text}})
}

// newProcess returns a loader that starts in this process's initial working directory, and does not change the process.
func (c *Config) newProcess() *loader {
	reloaded, dir := defaultsFor(c.Sentinel), c.startDir
	reloaded.Host = Host{
		FS:    c.Host.FS,
		Getwd: func() (string, error) { return dir, nil },
		Chdir: func(to string) error {
			if !filepath.IsAbs(to) {
				to = filepath.Join(dir, to)
			}
			info, err := c.FS().Stat(to)
			if err == nil && !info.IsDir() {
				err = syscall.ENOTDIR
			}
			if err == nil {
				dir = to
			}
			return err
		},
	}
	return newLoader(reloaded)
}

// inlineIncludes returns text with each include line commented out and followed by the included file's contents.
func (c *Config) inlineIncludes(text string, depth int) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		path := includePath(line)
		if path == "" {
			b.WriteString(line)
			continue
		}
		b.WriteString("# " + strings.TrimSpace(line) + "\n")
		if absPath, ok := c.includes[path]; ok {
			path = absPath
		}
		// an unreadable or too deeply nested file is left out
		if sources, err := c.readConfig(path); err == nil && depth < maxIncludes {
			for _, s := range sources {
				b.WriteString(strings.TrimSuffix(c.inlineIncludes(s.text, depth+1), "\n") + "\n")
			}
		}
	}
	return b.String()
}
