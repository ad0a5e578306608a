package admin

import (
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
)

// replaceFile runs writeFile in the background and blocks only the calling client until it finishes. errorReply
// converts an error to the reply text.
//
// A script cannot wait, so it gets OK immediately, and errors appear only in the log. Scripts may call the commands
// that use replaceFile only after DEBUG SET-DISABLE-DENY-SCRIPTS.
func (a *Admin) replaceFile(
	s *engine.Session, c *command.Ctx, writeFile func() error, errorReply func(err error) string,
) {
	s.Loop.DeferReplyFunc(c, func() []byte {
		a.fileMu.Lock()
		defer a.fileMu.Unlock()
		var w resp.Writer
		if err := writeFile(); err != nil {
			w.Error(errorReply(err))
		} else {
			w.OK()
		}
		return w.Buf
	})
}

// AwaitFiles is called at shutdown. It waits up to a second for a running CONFIG REWRITE or ACL SAVE to finish. It
// never unlocks fileMu, so no further file replacement can start.
func (a *Admin) AwaitFiles() {
	locked := make(chan struct{})
	go func() {
		defer crash.Guard()
		a.fileMu.Lock()
		close(locked)
	}()
	select {
	case <-locked:
	case <-time.After(time.Second):
	}
}

func (a *Admin) configRewrite(s *engine.Session, c *command.Ctx) {
	if c.Cfg.ConfigFile == "" {
		c.Error("ERR The server is running without a config file")
		return
	}
	a.replaceFile(s, c, func() error {
		err := a.rewriteConfig(false)
		if err != nil {
			a.log.Warningf("CONFIG REWRITE failed: %v", err)
		} else {
			a.log.Noticef("CONFIG REWRITE executed with success.")
			a.warnAboutACLFile()
		}
		return err
	}, func(err error) string { return "ERR Rewriting config file: " + err.Error() })
}

// rewriteConfig rewrites the configuration file. The caller must not hold the gate. If includeDefaults is set,
// parameters that have their default value are written too.
func (a *Admin) rewriteConfig(includeDefaults bool) error {
	return a.cfg.Rewrite(func(old string) (text string, err error) {
		err = a.engine.WithGate(func(*keyspace.Worker) {
			o := a.RewriteOptions()
			o.All = includeDefaults
			text = a.cfg.Rewritten(old, o)
		})
		return text, err
	})
}

// RewriteOptions returns the options for CONFIG REWRITE, which include the lines that define the ACL users and roles.
func (a *Admin) RewriteOptions() config.RewriteOptions {
	users := a.engine.Users
	return config.RewriteOptions{
		ACL: users.Lines(false), Normalize: users.Normalize, Stored: a.storedLines(),
		NoPassword: users.Default().AllowsAnonymous(),
	}
}

func (a *Admin) aclSave(s *engine.Session, c *command.Ctx) {
	path := c.Cfg.Aclfile
	if path == "" {
		c.Error(errNoAclFile)
		return
	}
	a.replaceFile(s, c, func() error {
		var text string
		atRestart := a.cfg.PasswordAtRestart()
		err := a.engine.WithGate(func(*keyspace.Worker) { text = a.aclFileText(atRestart) })
		if err == nil {
			err = a.cfg.ReplaceFile(path, text)
		}
		if err != nil {
			a.log.Warningf("Saving the ACL file %s: %s", path, logfile.Strerror(err))
		}
		return err
	}, func(error) string {
		return "ERR There was an error trying to save the ACLs. Please check the server logs for more information"
	})
}

// RewriteMembers is config.Config.RewriteMembers. The caller must not hold the gate.
func (a *Admin) RewriteMembers(nodes, standbys []string) error {
	if !a.fileMu.TryLock() { // a shutdown keeps the lock
		return config.ErrFileBusy
	}
	defer a.fileMu.Unlock()
	if a.engine.Lifecycle.Exiting.Load() { // the file may be that of a single server by now
		return config.ErrFileBusy
	}
	return a.cfg.RewriteMembers(nodes, standbys)
}

// PrepareStandalone returns a function that replaces the configuration file and the ACL file of a Raft node with those
// of a single server. The gate must be held exclusively until that has been called.
func (a *Admin) PrepareStandalone() (write func() error, err error) {
	text, err := a.cfg.StandaloneText(a.RewriteOptions())
	return func() error {
		if !a.fileMu.TryLock() { // its holder may be waiting for the gate
			return config.ErrFileBusy
		}
		defer a.fileMu.Unlock()
		if a.cfg.Aclfile != "" {
			atRestart, _ := a.cfg.PasswordAfterRewrite(a.engine.Users.Default().Accepts)
			if err := a.cfg.ReplaceFile(a.cfg.Aclfile, a.aclFileText(atRestart)); err != nil {
				return err
			}
		}
		return a.cfg.ReplaceFile(a.cfg.ConfigFile, text)
	}, err
}
