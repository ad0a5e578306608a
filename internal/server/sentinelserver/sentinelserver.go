package sentinelserver

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/base/network"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/protocol/sentinel"
	"vermilion/internal/server"
	"vermilion/internal/server/engine"
)

// Sentinel implements sentinel.Env on top of a server.
type Sentinel struct {
	cfg   *config.Config
	log   *logfile.Logger
	srv   *server.Server
	state *sentinel.Sentinel // accessed only on the event loop
	names resolver

	monitoring bool // Begin has started the monitoring
	replies    replyParser

	scripts map[int]*exec.Cmd // running scripts, by process ID

	replaceFile func(text string) error // replaces the configuration file and syncs it
}

// New creates a Sentinel from the configuration. An invalid directive yields a *config.FileError. The text of any other
// error is ready to be logged.
func New(cfg *config.Config, log *logfile.Logger, net network.Network) (*Sentinel, error) {
	s := &Sentinel{cfg: cfg, log: log, scripts: map[int]*exec.Cmd{}}
	s.names.net = net
	s.replaceFile = func(text string) error { return cfg.ReplaceFile(cfg.ConfigFile, text) }
	s.state = sentinel.New(s, rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), now())
	s.state.Port, s.state.Password = cfg.PeerPort(), cfg.Requirepass
	if err := s.checkFormat(); err != nil {
		return nil, err
	}
	if err := s.state.Load(cfg.Directives); err != nil {
		return nil, err
	}
	if err := s.checkFile(); err != nil {
		return nil, err
	}
	return s, nil
}

// now returns the monotonic time in ms for the state machine. Changes of the system clock do not affect it.
func now() int64 { return startTime.UnixMilli() + time.Since(startTime).Milliseconds() }

var startTime = time.Now()

func wallClockMs() int64 { return time.Now().UnixMilli() }

// fileError reports a configuration file in which a Sentinel cannot store its state.
type fileError string

func (e fileError) Error() string { return string(e) }

// checkFile returns an error unless there is a writable configuration file, which a Sentinel needs for its state.
func (s *Sentinel) checkFile() error {
	path := s.cfg.ConfigFile
	if path == "" {
		return fileError("Sentinel needs config file on disk to save state. Exiting...")
	}
	f, err := s.cfg.FS().OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return fileError("Sentinel config file " + path + " is not writable: " + logfile.Strerror(err) + ". Exiting...")
	}
	return f.Close()
}

// Serve registers the Sentinel's commands and periodic work with a server that has not started yet.
func (s *Sentinel) Serve(srv *server.Server) {
	s.srv = srv
	for name, command := range sentinel.Commands {
		srv.OverrideWithSession(name, s.handler(command))
	}
	s.guardUsers()
	srv.AtEndOfTurn(s.state.Flush)
	srv.AtTick(s.tick)
	srv.ExportSentinel(sections, s.state.Metrics)
	srv.Override("info", s.info)
	srv.Override("sentinel|help", help)
}

// isStranger reports whether a client is on another machine, and its user needs no password.
func isStranger(client *engine.Session) bool {
	return !client.IsLocal() && client.User.AllowsAnonymous()
}

// guardUsers keeps a stranger from creating a user with a password, as which it would be trusted.
func (s *Sentinel) guardUsers() {
	var setUser engine.Handler
	setUser = s.srv.OverrideWithSession("acl|setuser", func(client *engine.Session, c *command.Ctx) {
		if isStranger(client) && s.state.StoresPassword() {
			c.Error(sentinel.ErrStranger)
			return
		}
		setUser(client, c)
	})
}

func (s *Sentinel) handler(run sentinel.Command) engine.Handler {
	return func(client *engine.Session, c *command.Ctx) {
		call := sentinel.Call{Writer: &c.Writer, Error: c.Error, Now: now(), Stranger: isStranger(client)}
		mark := c.Mark()
		for _, a := range c.Args {
			call.Args = append(call.Args, string(a))
		}
		s.state.Run(run, &call)
		if call.AwaitSave {
			s.replyWhenSaved(c, mark, call.SaveError)
		}
	}
}

// Begin starts monitoring. Call it after the server has started.
func (s *Sentinel) Begin() {
	s.srv.Post(func() {
		if s.state.ID == "" {
			s.state.ID = replication.NewID()
			s.saveSync()
		}
		s.log.Noticef("Sentinel ID is %s", s.state.ID)
		s.state.Begin(now(), wallClockMs())
		s.monitoring = true
	})
}

func (s *Sentinel) tick() {
	if s.monitoring {
		s.state.Tick(now(), wallClockMs())
	}
}

// sections lists the INFO sections that are available in Sentinel mode.
var sections = []string{"server", "clients", "stats", "cpu", "sentinel"}

// info implements INFO [section ...].
func (s *Sentinel) info(c *command.Ctx) {
	all, named := len(c.Args) == 1, map[string]bool{}
	for _, a := range c.Args[1:] {
		word := strings.ToLower(string(a))
		named[word] = true
		all = all || word == "all" || word == "everything" || word == "default"
	}
	want := func(title string) bool {
		word := strings.ToLower(title)
		return slices.Contains(sections, word) && (all || named[word])
	}
	b := s.srv.Info(c.W, want)
	if want("sentinel") {
		if len(b) != 0 {
			b = append(b, "\r\n"...)
		}
		w := infotext.Writer{Text: append(b, "# Sentinel\r\n"...)}
		s.state.Info(&w, now())
		b = w.Text
	}
	c.Bulk(b)
}

func help(c *command.Ctx) {
	c.Help(
		"CKQUORUM <master-name>", "Check that enough Sentinels can be reached to agree that a master is down, and "+
			"to elect a leader.",
		"CONFIG SET param value [param value ...]", "Change global settings atomically.",
		"CONFIG GET <param> [param param param ...]", "Show the settings whose names match a pattern.",
		"DEBUG [<param> <value> ...]", "Show or change the intervals by which this Sentinel works, in milliseconds.",
		"GET-MASTER-ADDR-BY-NAME <master-name>", "Show the address of the current master of that name.",
		"FAILOVER <master-name> [COORDINATED|FORCE]",
		"Replace a master by one of its replicas. A master that answers hands over all its writes, except with FORCE.",
		"FLUSHCONFIG", "Write the configuration file with the current state.",
		"INFO-CACHE <master-name>", "Show the last INFO of a master and its replicas.",
		"IS-MASTER-DOWN-BY-ADDR <ip> <port> <current-epoch> <runid>",
		"Report whether this Sentinel considers the master at an address down.",
		"MASTER <master-name>", "Describe a master.",
		"MASTERS", "Describe all masters.",
		"MONITOR <name> <ip> <port> <quorum>", "Start monitoring a master.",
		"MYID", "Show the ID of this Sentinel.",
		"PENDING-SCRIPTS", "Show the scripts that run or wait.",
		"REMOVE <master-name>", "Stop monitoring a master.",
		"REPLICAS <master-name>", "Describe the replicas of a master.",
		"RESET <pattern>", "Clear the state of the masters whose names match, and discover it again.",
		"SENTINELS <master-name>", "Describe the other Sentinels of a master.",
		"SET <master-name> <option> <value> [<option> <value> ...]", "Change the configuration of a master.",
		"SIMULATE-FAILURE [CRASH-AFTER-ELECTION] [CRASH-AFTER-PROMOTION] [HELP]",
		"End this process at a point of the next failover.")
}
