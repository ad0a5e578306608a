package sentinel

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
)

// Env carries out what a Sentinel decides. No call may wait for the network, and none may call the Sentinel.
type Env interface {
	// Dial begins to connect c. What is sent meanwhile waits for the connection. If it fails, Sentinel.Closed is
	// called.
	Dial(c *Conn, ip string, port int)
	// Send sends a command. Its reply comes by Sentinel.Reply.
	Send(c *Conn, argv []string)
	// Hangup closes a connection, about which the Sentinel wants to hear nothing more.
	Hangup(c *Conn)
	// LocalIP is this end's address of a connection, "" before there is one.
	LocalIP(c *Conn) string
	// Resolve looks a host's name up.
	Resolve(host string) (ip string, ok bool)

	// Save begins to make the state durable, as Rewrite writes it, and does not wait for that. Its end is told by
	// Sentinel.Saved.
	Save()
	// Event logs an event, and publishes those above the level debug.
	Event(level logfile.Level, name, text string)
	Log(level logfile.Level, text string)
	// LogLevel is the least level that is logged, SetLogLevel changes it.
	LogLevel() config.Loglevel
	SetLogLevel(level config.Loglevel)

	// Start runs a script. Its end is told by Sentinel.ScriptEnded.
	Start(argv []string) (pid int, err error)
	Kill(pid int)
	// Executable says whether a file is there and may be run.
	Executable(path string) bool

	// Crash ends the process at once: SENTINEL SIMULATE-FAILURE has asked for it.
	Crash()
}

// Sentinel is one Sentinel.
type Sentinel struct {
	ID       string // idLength hexadecimal digits; "" until it gets one
	Port     int    // where other Sentinels reach it
	Password string // of its own default user, which other Sentinels are thought to share; "": none

	env  Env
	rand *rand.Rand
	now  int64 // ms, of the present call

	settings settings
	timing   timing
	masters  []*master
	epoch    uint64 // the highest that was heard of

	repeats map[string]*instance // the sender of each hello, by its text; see noteRepeat

	tilt      bool // it only looks, and does not act
	tiltSince int64
	tilts     int // how often that has happened
	lastTick  int64
	clockAt   int64 // what the system's clock showed then, Unix ms

	saving  saving
	scripts scripts
	crash   crashPoint
}

const idLength = 40

// settings are the lines of the configuration that are not about one master.
type settings struct {
	announceIP        string // "": that of the connection
	announcePort      int    // 0: Sentinel.Port
	user, password    string // for other Sentinels; password "": Sentinel.Password
	resolveHostnames  bool
	announceHostnames bool
	denyScripts       bool // SENTINEL SET may not change scripts
	logLevel          config.Loglevel
}

// crashPoint is where SENTINEL SIMULATE-FAILURE wants the process to end.
type crashPoint int

const (
	crashAfterElection crashPoint = 1 << iota
	crashAfterPromotion
)

// New makes a Sentinel that watches nothing. now is the time in ms, here and in all other calls, by a monotonic clock
// that began years ago: 0 is long ago.
func New(env Env, random *rand.Rand, now int64) *Sentinel {
	return &Sentinel{
		env: env, rand: random, now: now, timing: defaultTiming,
		settings: settings{denyScripts: true, logLevel: env.LogLevel()},
	}
}

// Begin announces the masters of the configuration. clock is what the system's clock shows, in Unix ms.
func (s *Sentinel) Begin(now, clock int64) {
	s.now, s.lastTick, s.clockAt = now, now, clock
	s.saving.epoch = s.epoch // it comes from the file
	for _, m := range s.masters {
		s.event(logfile.Warning, "+monitor", &m.instance, fmt.Sprintf("%s quorum %d", s.describe(&m.instance), m.quorum))
	}
}

// Tick does what time has brought.
func (s *Sentinel) Tick(now, clock int64) {
	s.now = now
	s.checkTilt(clock)
	for _, m := range s.masters {
		s.attend(&m.instance)
		s.attendMaster(m)
		for _, r := range m.replicas {
			s.attend(r)
		}
		for _, other := range m.sentinels {
			s.attend(other)
		}
		if m.failover.state == updateConfig {
			s.switchToPromoted(m)
		}
	}
	s.runScripts()
}

// notice is told the time of whatever happens between two ticks. If the process stood still, that is old: nothing of it
// is believed or acted upon, and the next tick says that this is TILT.
func (s *Sentinel) notice(now int64) {
	s.now = now
	if s.lastTick != 0 && now-s.lastTick > s.timing[tiltTrigger] {
		s.tilt, s.tiltSince = true, now
	}
}

// checkTilt begins and ends the time in which nothing is believed: the process had no time, or the clock was set, as
// happens to virtual machines that stood still.
func (s *Sentinel) checkTilt(clock int64) {
	passed, shown := s.now-s.lastTick, clock-s.clockAt
	s.lastTick, s.clockAt = s.now, clock
	switch limit := s.timing[tiltTrigger]; {
	case passed > limit || shown > limit || shown < passed-limit:
		s.tilt, s.tiltSince = true, s.now
		s.tilts++
		s.event(logfile.Warning, "+tilt", nil, "#tilt mode entered")
	case s.tilt && s.now-s.tiltSince >= s.timing[tiltPeriod]:
		s.tilt = false
		s.event(logfile.Warning, "-tilt", nil, "#tilt mode exited")
	}
}

// attend keeps an instance's connections and looks whether it answers.
func (s *Sentinel) attend(i *instance) {
	s.reconnect(i)
	s.sendPeriodic(i)
	if !s.tilt {
		s.checkDown(i)
	}
}

// attendMaster goes on with a master's failover, or begins one.
func (s *Sentinel) attendMaster(m *master) {
	if s.tilt {
		return
	}
	s.checkObjectivelyDown(m)
	s.startFailoverIfNeeded(m)
	s.goOnWithFailover(m)
	s.askOthers(m, false)
}

// event tells the log, subscribers and, if it matters, the notification script of the master that i belongs to. i may
// be nil.
func (s *Sentinel) event(level logfile.Level, name string, i *instance, text string) {
	s.env.Event(level, name, text)
	if level == logfile.Warning && i != nil && i.master.notificationScript != "" {
		s.schedule(i.master.notificationScript, name, text)
	}
}

// happened is event about nothing but the instance.
func (s *Sentinel) happened(level logfile.Level, name string, i *instance) {
	s.event(level, name, i, s.describe(i))
}

// describe names an instance as events do: "slave 127.0.0.1:6380 127.0.0.1 6380 @ mymaster 127.0.0.1 6379".
func (s *Sentinel) describe(i *instance) string {
	text := fmt.Sprintf("%s %s %s %d", i.kind, i.name, s.shown(i.addr), i.addr.Port)
	if m := i.master; i.kind != masterKind {
		text += fmt.Sprintf(" @ %s %s %d", m.name, s.shown(m.addr), m.addr.Port)
	}
	return text
}

// heardOfEpoch notes an epoch that another Sentinel has reached.
func (s *Sentinel) heardOfEpoch(epoch uint64, m *master) {
	if epoch <= s.epoch {
		return
	}
	s.epoch = epoch
	s.save()
	s.event(logfile.Warning, "+new-epoch", &m.instance, fmt.Sprint(epoch))
}

func (s *Sentinel) isMe(id string) bool { return strings.EqualFold(id, s.ID) }

// desync is a random time up to a second, so that Sentinels do not all do the same at once.
func (s *Sentinel) desync() int64 { return s.rand.Int64N(1000) }
