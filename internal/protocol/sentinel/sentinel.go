package sentinel

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
)

// Env performs a Sentinel's side effects. Its methods must not wait for the network and must not call the Sentinel.
type Env interface {
	// Dial starts to connect c. Commands sent in the meantime are buffered. If the dial fails, Env calls
	// Sentinel.Closed later.
	Dial(c *Conn, ip string, port int)
	// Send sends a command. Env passes its reply to Sentinel.Reply.
	Send(c *Conn, argv []string)
	// Disconnect closes a connection. The Sentinel ignores any further events for it.
	Disconnect(c *Conn)
	// LocalIP returns the local address of a connection, or "" if it is not established.
	LocalIP(c *Conn) string
	// Resolve looks up a host name.
	Resolve(host string) (ip string, ok bool)

	// Save starts to write the output of Sentinel.Rewrite to disk in the background. Env calls Sentinel.Saved when that
	// has finished.
	Save()
	// Event logs an event, and publishes it unless its level is debug.
	Event(level logfile.Level, name, text string)
	Log(level logfile.Level, text string)
	// LogLevel returns the lowest level that is logged, and SetLogLevel changes it.
	LogLevel() config.Loglevel
	SetLogLevel(level config.Loglevel)

	// LoadSecret and SecretChanged act as the methods of config.Config. They may read the secret's file.
	LoadSecret(name string, secret *config.Secret, valueOrigin, fileOrigin string) error
	SecretChanged(name string, secret *config.Secret)

	// Start runs a script. Env calls Sentinel.ScriptEnded when the script exits.
	Start(argv []string) (pid int, err error)
	Kill(pid int)
	// Executable reports whether path is an executable file.
	Executable(path string) bool

	// Crash exits the process at once, for SENTINEL SIMULATE-FAILURE.
	Crash()
}

// Sentinel is the state of one Sentinel. It is not safe for concurrent use.
type Sentinel struct {
	ID       string // idLength hexadecimal digits; "" until one is assigned
	Port     int    // the port at which other Sentinels reach this one
	Password string // password of this Sentinel's default user, also used to log in to other Sentinels; "" if none

	env  Env
	rand *rand.Rand
	now  int64 // time of the current event, in ms

	settings settings
	timing   timing
	masters  []*master
	epoch    uint64 // the highest known epoch

	helloCache map[string]*instance // the sender of each cached hello, keyed by the hello's text; see cacheHello

	tilt          bool // in TILT mode the Sentinel monitors but does not act
	tiltSince     int64
	tilts         int // number of times that the Sentinel has entered TILT mode
	lastTick      int64
	lastWallClock int64 // the system clock at lastTick, in Unix ms

	saving  saving
	scripts scripts
	crash   crashPoint
}

const idLength = 40

// settings are the configuration directives that apply to all masters.
type settings struct {
	announceIP        string        // if "", the local address of each connection is announced
	announcePort      int           // if 0, Sentinel.Port is announced
	user              string        // for other Sentinels
	password          config.Secret // for other Sentinels; if empty, Sentinel.Password is used
	resolveHostnames  bool
	announceHostnames bool
	denyScripts       bool // SENTINEL SET may not change scripts
	logLevel          config.Loglevel
}

// crashPoint is a step of a failover at which SENTINEL SIMULATE-FAILURE exits the process.
type crashPoint int

const (
	crashAfterElection crashPoint = 1 << iota
	crashAfterPromotion
)

// New returns a Sentinel that monitors nothing. In New and in all methods, the now argument is a monotonic time in ms.
// It must be much greater than 0, because events that never happened have the timestamp 0 and must appear to be long
// ago.
func New(env Env, random *rand.Rand, now int64) *Sentinel {
	return &Sentinel{
		env: env, rand: random, now: now, timing: defaultTiming,
		settings: settings{denyScripts: true, logLevel: env.LogLevel()},
	}
}

// Begin logs the configured masters and starts monitoring. wallClock is the system clock in Unix ms.
func (s *Sentinel) Begin(now, wallClock int64) {
	s.now = now
	s.lastTick = now
	s.lastWallClock = wallClock
	s.saving.epoch = s.epoch // the epoch was loaded from the configuration file, so it is already on disk
	for _, m := range s.masters {
		s.event(logfile.Warning, "+monitor", &m.instance,
			fmt.Sprintf("%s quorum %d", s.describe(&m.instance), m.quorum))
	}
}

// Tick performs the periodic work: reconnects, pings, failure detection, failovers and scripts. wallClock is the system
// clock in Unix ms.
func (s *Sentinel) Tick(now, wallClock int64) {
	s.now = now
	s.checkTilt(wallClock)
	for _, m := range s.masters {
		s.monitorInstance(&m.instance)
		s.monitorMaster(m)
		for _, r := range m.replicas {
			s.monitorInstance(r)
		}
		for _, other := range m.sentinels {
			s.monitorInstance(other)
		}
		if m.failover.state == updateConfig {
			s.switchToPromoted(m)
		}
	}
	s.runScripts()
}

// setTime records the time of an event that arrives between two ticks. If the process has stalled, the event may be
// outdated, so the Sentinel enters TILT mode immediately. The next tick logs the change of mode.
func (s *Sentinel) setTime(now int64) {
	s.now = now
	if s.lastTick != 0 && now-s.lastTick > s.timing[tiltTrigger] {
		s.tilt, s.tiltSince = true, now
	}
}

// checkTilt enters or leaves TILT mode. The Sentinel enters it if the process has stalled or the system clock has
// jumped, as happens when a virtual machine is suspended.
func (s *Sentinel) checkTilt(wallClock int64) {
	elapsed, wallElapsed := s.now-s.lastTick, wallClock-s.lastWallClock
	s.lastTick, s.lastWallClock = s.now, wallClock
	switch limit := s.timing[tiltTrigger]; {
	case elapsed > limit || wallElapsed > limit || wallElapsed < elapsed-limit:
		s.tilt, s.tiltSince = true, s.now
		s.tilts++
		s.event(logfile.Warning, "+tilt", nil, "#tilt mode entered")
	case s.tilt && s.now-s.tiltSince >= s.timing[tiltPeriod]:
		s.tilt = false
		s.event(logfile.Warning, "-tilt", nil, "#tilt mode exited")
	}
}

// monitorInstance maintains an instance's connections and checks whether it responds.
func (s *Sentinel) monitorInstance(i *instance) {
	s.reconnect(i)
	s.sendPeriodic(i)
	if !s.tilt {
		s.checkDown(i)
	}
}

// monitorMaster starts or advances a master's failover.
func (s *Sentinel) monitorMaster(m *master) {
	if s.tilt {
		return
	}
	s.checkObjectivelyDown(m)
	s.startFailoverIfNeeded(m)
	s.advanceFailover(m)
	s.queryOtherSentinels(m, false)
}

// event logs and publishes an event. For a warning it also schedules the notification script of i's master. i may be
// nil.
func (s *Sentinel) event(level logfile.Level, name string, i *instance, text string) {
	s.env.Event(level, name, text)
	if level == logfile.Warning && i != nil && i.master.notificationScript != "" {
		s.schedule(i.master.notificationScript, name, text)
	}
}

// instanceEvent is like event, with the description of the instance as the text.
func (s *Sentinel) instanceEvent(level logfile.Level, name string, i *instance) {
	s.event(level, name, i, s.describe(i))
}

// describe returns the description of an instance in events, such as "slave 127.0.0.1:6380 127.0.0.1 6380 @ mymaster
// 127.0.0.1 6379".
func (s *Sentinel) describe(i *instance) string {
	text := fmt.Sprintf("%s %s %s %d", i.kind, i.name, s.announcedHost(i.addr), i.addr.Port)
	if m := i.master; i.kind != masterKind {
		text += fmt.Sprintf(" @ %s %s %d", m.name, s.announcedHost(m.addr), m.addr.Port)
	}
	return text
}

// observeEpoch adopts another Sentinel's epoch if it is higher.
func (s *Sentinel) observeEpoch(epoch uint64, m *master) {
	if epoch <= s.epoch {
		return
	}
	s.epoch = epoch
	s.save()
	s.event(logfile.Warning, "+new-epoch", &m.instance, fmt.Sprint(epoch))
}

func (s *Sentinel) isMe(id string) bool { return strings.EqualFold(id, s.ID) }

// jitter returns a random delay of up to a second, in ms, so that Sentinels do not act in lockstep.
func (s *Sentinel) jitter() int64 { return s.rand.Int64N(1000) }
