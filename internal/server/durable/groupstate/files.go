package groupstate

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/acl"
	"vermilion/internal/base/fsys"
	"vermilion/internal/config"
)

// Files is the users, settings and labels with which a node would start: those of its configuration file, its command
// line and its ACL file.
type Files struct {
	access   access
	settings parameters
	labels   config.Labels
	sum      [sha256.Size]byte // of the text from which they were parsed
}

// RequirePassword reports whether requirepass would give the default user of a single server a password.
func (f *Files) RequirePassword() bool {
	return f.access.password != "" && !slices.Contains(f.access.users["default"], "nopass")
}

// ReadFiles reads this node's files as they are now. If they have not changed, it returns previous, which may be nil.
// Any goroutine may call it.
func (st *State) ReadFiles(previous *Files) (*Files, error) {
	cfg, err := st.engine.Cfg.Reload()
	if invalid, ok := errors.AsType[*config.FileError](err); ok {
		name, _, _ := strings.Cut(invalid.Text, " ")
		invalid.Text = name + " ..." // the rest may be a password
	}
	if err != nil {
		return nil, err
	}
	if group := st.engine.Cfg.RaftGroup; cfg.RaftGroup != group {
		return nil, fmt.Errorf("they lack the line 'raft-group %s'", group)
	}
	var aclText string
	if cfg.Aclfile != "" {
		path := st.engine.Cfg.Resolve(cfg.Aclfile)
		if !fsys.IsRegular(cfg.FS(), path) {
			return nil, fmt.Errorf("%s is missing, or is not a regular file", cfg.Aclfile)
		}
		if aclText, err = cfg.ReadText(path); err != nil {
			return nil, fmt.Errorf("%s: %w", cfg.Aclfile, err)
		}
	}
	f := &Files{settings: settingsOf(cfg), labels: cfg.RaftLabels}
	f.sum = sha256.Sum256(fmt.Appendln([]byte(aclText), cfg.Aclfile, cfg.Requirepass, cfg.Directives, f.settings,
		f.labels))
	if previous != nil && previous.sum == f.sum {
		return previous, nil
	}
	users, err := st.parseUsers(cfg, aclText)
	if err != nil {
		return nil, err
	}
	f.access = accessOf(users, cfg.Requirepass)
	return f, nil
}

// parseUsers returns the users that a server with a configuration and the text of its ACL file has at startup.
func (st *State) parseUsers(cfg *config.Config, aclText string) (*acl.Users, error) {
	var declared []acl.Declaration
	for _, line := range cfg.Directives {
		if line.Words[0] != "user" && line.Words[0] != "role" {
			continue
		}
		d, _, err := acl.Declare(declared, line.Words)
		if err != nil {
			return nil, fmt.Errorf("%s %s: %w", d.Kind, d.Name, err)
		}
		declared = append(declared, d)
	}
	users := acl.NewUsers(st.engine.BuiltinCommands(), cfg.AclPubsubDefault == config.PubsubAllChannels)
	users.SetPassword(cfg.Requirepass)
	if cfg.Aclfile == "" {
		_, err := users.Load(declared)
		return users, err
	}
	if len(declared) != 0 {
		return nil, fmt.Errorf("users are declared both in the configuration and in %s", cfg.Aclfile)
	}
	_, err := users.Replace(cfg.Aclfile, aclText)
	return users, err
}
