package redistest

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"vermilion/internal/acl"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/server"
)

// start starts a server with s.config and loads the data of its directory.
func (s *Server) start() error {
	cfg, err := s.load()
	if err != nil {
		return err
	}
	s.log.SetLevel(logfile.Level(cfg.Loglevel))
	srv, err := server.New(cfg, s.log)
	if err != nil {
		return err
	}
	stopped := new(sync.Once)
	srv.Embedded = true
	srv.Exit = func() { stopOnce(srv, stopped) }
	srv.Process.OnCrash = func() { fmt.Fprint(os.Stderr, s.Log()) }
	if err = applyDirectives(srv, cfg.Directives); err == nil {
		err = srv.Start()
	}
	if err != nil {
		srv.Release()
		return err
	}
	srv.MoveClock(s.clockOffset) // set the clock first, so that loading uses it to drop expired keys
	if err := srv.LoadData(); err != nil {
		stopOnce(srv, stopped)
		return err
	}
	if s.seed != nil {
		srv.Seed(*s.seed)
	}
	s.srv, s.stopped = srv, stopped
	if s.addr == "" { // set once, because Addr reads it without the lock
		s.addr = address(cfg)
	}
	return nil
}

func address(cfg *config.Config) string {
	switch {
	case cfg.Port != 0:
		return net.JoinHostPort("127.0.0.1", strconv.Itoa(cfg.Port))
	case cfg.TlsPort != 0:
		return net.JoinHostPort("127.0.0.1", strconv.Itoa(cfg.TlsPort))
	}
	return cfg.Unixsocket
}

// load parses s.config. Each server gets a virtual working directory, since the real one is shared by the process.
func (s *Server) load() (*config.Config, error) {
	var dir atomic.Pointer[string]
	dir.Store(&s.dir)
	cfg, err := config.Load([]string{"redistest", "-"}, config.Host{
		Stdin: strings.NewReader(s.config),
		Warn:  func(_ *config.Config, text string) { s.log.Warningf("%s", text) },
		Getwd: func() (string, error) { return *dir.Load(), nil },
		Chdir: func(to string) error {
			dir.Store(&to)
			return nil
		},
	})
	if err == nil && cfg.Sentinel {
		err = errors.New("a Sentinel can't run here")
	}
	return cfg, err
}

// applyDirectives applies the user, role and rename-command lines of the configuration.
func applyDirectives(srv *server.Server, lines []config.Directive) error {
	var declared []acl.Declaration
	var renames [][2]string
	for _, line := range lines {
		switch line.Words[0] {
		case "user", "role":
			d, _, err := acl.Declare(declared, line.Words)
			if err != nil {
				return fmt.Errorf("%s: %w", line.Text, err)
			}
			declared = append(declared, d)
		case "rename-command":
			renames = append(renames, [2]string{line.Words[1], line.Words[2]})
		}
	}
	table, err := srv.BuiltinCommands().Renamed(renames)
	if err != nil {
		return err
	}
	srv.Commands = table
	return srv.LoadUsers(declared)
}

// stop stops the server if it is running. If saving fails, the server keeps running.
func (s *Server) stop(save bool) error {
	if s.srv == nil {
		return nil
	}
	if !s.srv.Shutdown(save) && save {
		return errors.New("redistest: the server can't save its data")
	}
	stopOnce(s.srv, s.stopped)
	s.srv = nil
	return nil
}

// stopOnce stops the server unless it is already stopped, and waits until it has stopped.
func stopOnce(srv *server.Server, once *sync.Once) {
	once.Do(func() {
		srv.Stop()
		srv.Release()
	})
}
