package redistest

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/server"
	"vermilion/internal/server/listen"
)

// Server is a server in this process. Its methods may be called by any goroutine.
type Server struct {
	dir    string
	config string // lines of redis.conf
	addr   string // set by the first start
	log    *logfile.Logger

	mu    sync.Mutex
	srv   *server.Server // nil: stopped
	ended *sync.Once     // stops srv: a client's SHUTDOWN may be faster than we
	ahead time.Duration  // of its clock before the system's
	seed  *uint64        // nil: by chance

	closed bool
}

// An Option changes how a server starts.
type Option func(*options) error

type options struct {
	dir    string
	config []string
}

// Config adds lines of redis.conf, such as "maxmemory 10mb". With "port 0" and a line about unixsocket the server
// listens there.
func Config(lines ...string) Option {
	return func(o *options) error {
		o.config = append(o.config, lines...)
		return nil
	}
}

// Password makes clients log in with a password.
func Password(password string) Option { return Config(fmt.Sprintf("requirepass %q", password)) }

// RDB loads a file that SAVE, BGSAVE or redis-cli --rdb has written, of this server or of Redis. The file itself stays
// as it is.
func RDB(path string) Option {
	return func(o *options) error {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(o.dir, "dump.rdb"), data, 0o600)
	}
}

// Run starts a server for a test, and ends it with the test. If the test fails, the server's log goes to the test's.
func Run(t testing.TB, opts ...Option) *Server {
	t.Helper()
	s, err := Start(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of the server at %s:\n%s", s.addr, s.Log())
		}
		s.Close()
	})
	return s
}

// Start starts a server. Close ends it.
func Start(opts ...Option) (*Server, error) {
	dir, err := os.MkdirTemp("", "redistest")
	if err != nil {
		return nil, err
	}
	o := options{dir: dir}
	for _, option := range opts {
		err = errors.Join(err, option(&o))
	}
	s := &Server{dir: dir, log: logfile.New()}
	s.log.SetFile(s.logPath())
	if err == nil {
		err = s.startAnywhere(o.config)
	}
	if err != nil {
		log := s.Log()
		os.RemoveAll(dir)
		return nil, fmt.Errorf("redistest: %w\n%s", err, log)
	}
	return s, nil
}

// defaults come before the lines of Config: nothing is written unasked, and a replica is served at once.
const defaults = `
bind 127.0.0.1
port %d
save ""
repl-diskless-sync-delay 0
`

// startAnywhere starts the server on a port that is free. Between finding it and listening another process may take it.
func (s *Server) startAnywhere(config []string) error {
	for tries := 0; ; tries++ {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		ln.Close()
		s.config = fmt.Sprintf(defaults, ln.Addr().(*net.TCPAddr).Port) + strings.Join(config, "\n")
		var taken *listen.ListenError
		if err = s.start(); err == nil || tries == 10 || !errors.As(err, &taken) {
			return err
		}
	}
}

// Addr is where the server listens: host:port, or the path of its unix socket if it has no port. It stays the same
// after Restart.
func (s *Server) Addr() string { return s.addr }

// Stop ends the server as SHUTDOWN SAVE does: connections are closed, and new ones are refused until Restart.
func (s *Server) Stop() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stop(true)
}

// Restart starts the server again with its data and its clock; one that runs is stopped first. What CONFIG SET has
// changed is as at the start.
func (s *Server) Restart() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errors.New("redistest: the server was closed, its data is gone")
	}
	if err := s.stop(true); err != nil {
		return err
	}
	return s.start()
}

// Close ends the server for good and removes its data.
func (s *Server) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	_ = s.stop(false) // there is nothing to save, so nothing fails
	os.RemoveAll(s.dir)
}

// FastForward moves the server's clock forward. When it returns, keys that had no more than that time to live are gone.
func (s *Server) FastForward(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.moveClock(s.ahead + d + time.Millisecond) // a key lives to the end of its last millisecond
}

// SetTime sets the server's clock, which goes on from there.
func (s *Server) SetTime(t time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.moveClock(time.Until(t))
}

func (s *Server) moveClock(ahead time.Duration) {
	s.ahead = ahead
	if s.srv != nil {
		s.srv.MoveClock(ahead)
	}
}

// Seed makes what SPOP, SRANDMEMBER, HRANDFIELD and ZRANDMEMBER choose repeatable, for collections that are small
// enough for a compact encoding (listpack or intset). RANDOMKEY and larger collections differ from run to run in any
// case, because their order in memory does.
func (s *Server) Seed(n uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seed = &n
	if s.srv != nil {
		s.srv.Seed(n)
	}
}

// Log is what the server has logged until now.
func (s *Server) Log() string {
	text, _ := os.ReadFile(s.logPath()) // not there: nothing was logged
	return string(text)
}

func (s *Server) logPath() string { return filepath.Join(s.dir, "redis.log") }
