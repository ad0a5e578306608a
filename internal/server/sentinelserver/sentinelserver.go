package sentinelserver

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/replication"
	"vermilion/internal/sentinel"
	"vermilion/internal/server"
)

// Sentinel is a Sentinel as a process has it.
type Sentinel struct {
	cfg   *config.Config
	log   *logfile.Logger
	srv   *server.Server
	state *sentinel.Sentinel // belongs to the server's loop
	names resolver

	begun   bool // see Begin
	replies replies

	scripts map[int]*exec.Cmd // that run, by process ID

	replace func(text string) error // replaces the configuration file, and returns when the new one is on disk
}

// New makes a Sentinel from the lines of the configuration. The error is a *config.FileError, or one for the log.
func New(cfg *config.Config, log *logfile.Logger) (*Sentinel, error) {
	s := &Sentinel{cfg: cfg, log: log, scripts: map[int]*exec.Cmd{}}
	s.replace = func(text string) error { return cfg.ReplaceFile(cfg.ConfigFile, text) }
	s.state = sentinel.New(s, rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), now())
	s.state.Port, s.state.Password = cfg.PeerPort(), cfg.Requirepass
	if err := s.state.Load(cfg.Directives); err != nil {
		return nil, err
	}
	return s, s.checkFile()
}

// now is the time that the state goes by: a change of the system's clock does not matter to it.
func now() int64 { return begin.UnixMilli() + time.Since(begin).Milliseconds() }

var begin = time.Now()

func clock() int64 { return time.Now().UnixMilli() }

// fileError is a configuration file that is of no use to a Sentinel.
type fileError string

func (e fileError) Error() string { return string(e) }

// checkFile says whether there is a configuration file that can be written: the state is kept in it.
func (s *Sentinel) checkFile() error {
	path := s.cfg.ConfigFile
	if path == "" {
		return fileError("Sentinel needs config file on disk to save state. Exiting...")
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return fileError("Sentinel config file " + path + " is not writable: " + logfile.Strerror(err) + ". Exiting...")
	}
	return f.Close()
}

// Serve adds the commands of a Sentinel to a server that has not started.
func (s *Sentinel) Serve(srv *server.Server) {
	s.srv = srv
	for name, command := range sentinel.Commands {
		srv.Override(name, s.handler(command))
	}
	srv.AtEndOfTurn(s.state.Flush)
	srv.AtTick(s.tick)
	srv.Override("info", s.info)
	srv.Override("sentinel|help", help)
}

func (s *Sentinel) handler(run sentinel.Command) command.Handler {
	return func(c *command.Ctx) {
		call, mark := sentinel.Call{Writer: &c.Writer, Error: c.Error, Now: now()}, c.Mark()
		for _, a := range c.Args {
			call.Args = append(call.Args, string(a))
		}
		s.state.Run(run, &call)
		if call.Waits {
			s.replyWhenSaved(c, mark, call.Failure)
		}
	}
}

// Begin has the Sentinel watch. The server has started.
func (s *Sentinel) Begin() {
	s.srv.Post(func() {
		if s.state.ID == "" {
			s.state.ID = replication.NewID()
			s.saveAtOnce()
		}
		s.log.Noticef("Sentinel ID is %s", s.state.ID)
		s.state.Begin(now(), clock())
		s.begun = true
	})
}

func (s *Sentinel) tick() {
	if s.begun {
		s.state.Tick(now(), clock())
	}
}

// sections are the sections of INFO that a Sentinel has.
var sections = []string{"server", "clients", "stats", "cpu", "sentinel"}

// info is INFO [section ...].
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
		b = s.state.Info(b, now())
	}
	c.Bulk(b)
}

func help(c *command.Ctx) {
	c.Help(
		"CKQUORUM <master-name>", "Check that enough Sentinels can be reached to agree that a master is down, and to elect who replaces it.",
		"CONFIG SET param value [param value ...]", "Change settings that are not about one master, all or none.",
		"CONFIG GET <param> [param param param ...]", "Show the settings whose names match a pattern.",
		"DEBUG [<param> <value> ...]", "Show or change the intervals by which this Sentinel works, in milliseconds.",
		"GET-MASTER-ADDR-BY-NAME <master-name>", "Show the address of the present master of that name.",
		"FAILOVER <master-name> [COORDINATED]",
		"Replace a master by one of its replicas, at once or, coordinated, without losing a write.",
		"FLUSHCONFIG", "Write the configuration file with the present state.",
		"INFO-CACHE <master-name>", "Show the last INFO of a master and its replicas.",
		"IS-MASTER-DOWN-BY-ADDR <ip> <port> <current-epoch> <runid>", "Say whether the master at an address is down as this Sentinel sees it.",
		"MASTER <master-name>", "Describe a master.",
		"MASTERS", "Describe all masters.",
		"MONITOR <name> <ip> <port> <quorum>", "Begin to watch a master.",
		"MYID", "Show the ID of this Sentinel.",
		"PENDING-SCRIPTS", "Show the scripts that run or wait.",
		"REMOVE <master-name>", "Watch a master no longer.",
		"REPLICAS <master-name>", "Describe the replicas of a master.",
		"RESET <pattern>", "Forget what was learned of the masters whose names match, and learn it anew.",
		"SENTINELS <master-name>", "Describe the other Sentinels of a master.",
		"SET <master-name> <option> <value> [<option> <value> ...]", "Change the configuration of a master.",
		"SIMULATE-FAILURE [CRASH-AFTER-ELECTION] [CRASH-AFTER-PROMOTION] [HELP]", "End this process at a point of the next failover.")
}
