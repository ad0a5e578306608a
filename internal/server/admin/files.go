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

// replaceFile has the client alone wait while a goroutine replaces a file of the operator. failed is the error reply;
// a script, for which only DEBUG allows this, finds it in the log.
func (a *Admin) replaceFile(s *engine.Session, c *command.Ctx, replace func() error, failed func(err error) string) {
	s.Loop.DeferReplyFunc(c, func() []byte {
		a.files.Lock()
		defer a.files.Unlock()
		var w resp.Writer
		if err := replace(); err != nil {
			w.Error(failed(err))
		} else {
			w.OK()
		}
		return w.Buf
	})
}

// AwaitFiles waits, but not for long, until no file is being replaced. Later ones stay as they are: the process ends.
func (a *Admin) AwaitFiles() {
	locked := make(chan struct{})
	go func() {
		defer crash.Guard()
		a.files.Lock()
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
			a.Log.Warningf("CONFIG REWRITE failed: %v", err)
		} else {
			a.Log.Noticef("CONFIG REWRITE executed with success.")
		}
		return err
	}, func(err error) string { return "ERR Rewriting config file: " + err.Error() })
}

// rewriteConfig replaces the configuration file, outside the gate. all says whether the new one has parameters at their
// default, too.
func (a *Admin) rewriteConfig(all bool) error {
	return a.Cfg.Rewrite(func(old string) (text string, err error) {
		err = a.WithGate(func(*keyspace.Worker) {
			o := a.RewriteOptions()
			o.All = all
			text = a.Cfg.Rewritten(old, o)
		})
		return text, err
	})
}

// RewriteOptions is what a rewritten file says of users and roles.
func (a *Admin) RewriteOptions() config.RewriteOptions {
	return config.RewriteOptions{ACL: a.Users.Lines(false), Normal: a.Users.Normal}
}

func (a *Admin) aclSave(s *engine.Session, c *command.Ctx) {
	path := c.Cfg.Aclfile
	if path == "" {
		c.Error(errNoAclFile)
		return
	}
	a.replaceFile(s, c, func() error {
		var text string
		err := a.WithGate(func(*keyspace.Worker) { text = a.Users.Text() })
		if err == nil {
			err = a.Cfg.ReplaceFile(path, text)
		}
		if err != nil {
			a.Log.Warningf("Saving the ACL file %s: %s", path, logfile.Strerror(err))
		}
		return err
	}, func(error) string {
		return "ERR There was an error trying to save the ACLs. Please check the server logs for more information"
	})
}
