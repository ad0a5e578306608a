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

// Server is an in-process server. Its methods are safe for concurrent use.
type Server struct {
	dir    string
	config string // lines of redis.conf
	addr   string // set by the first start
	log    *logfile.Logger

	mu          sync.Mutex
	srv         *server.Server // nil while stopped
	stopped     *sync.Once     // ensures that srv is stopped once, by Stop or by a client's SHUTDOWN
	clockOffset time.Duration  // offset of the server's clock from the system clock
	seed        *uint64        // nil for a random seed

	closed bool
}

// An Option changes how a server starts.
type Option func(*options) error

type options struct {
	dir    string
	config []string
}

// Config adds lines of redis.conf, such as "maxmemory 10mb". To listen only on a unix socket, pass "port 0" and a
// unixsocket line.
func Config(lines ...string) Option {
	return func(o *options) error {
		o.config = append(o.config, lines...)
		return nil
	}
}

// Password requires clients to authenticate with the given password.
func Password(password string) Option { return Config(fmt.Sprintf("requirepass %q", password)) }

// RDB loads an RDB file written by this server or by Redis. The server works on a copy of the file.
func RDB(path string) Option {
	return func(o *options) error {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(o.dir, "dump.rdb"), data, 0o600)
	}
}

// Run starts a server and closes it when the test ends. If the test fails, the server's log is added to the test log.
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

// Start starts a server. The caller must call Close when done.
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
		err = s.startOnFreePort(o.config)
	}
	if err != nil {
		log := s.Log()
		_ = os.RemoveAll(dir) // at worst, a temporary directory remains
		return nil, fmt.Errorf("redistest: %w\n%s", err, log)
	}
	return s, nil
}

// defaults precedes the lines given to Config. It disables automatic saves and the delay before a replica's sync.
const defaults = `
bind 127.0.0.1
port %d
save ""
`

// startOnFreePort starts the server on a free port. It retries if another process takes the port first.
func (s *Server) startOnFreePort(config []string) error {
	for tries := 0; ; tries++ {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		ln.Close()
		s.config = fmt.Sprintf(defaults, ln.Addr().(*net.TCPAddr).Port) + strings.Join(config, "\n")
		var listenErr *listen.ListenError
		if err = s.start(); err == nil || tries == 10 || !errors.As(err, &listenErr) {
			return err
		}
	}
}

// Addr returns the server's host:port, or the path of its unix socket if it has no port. Restart does not change it.
func (s *Server) Addr() string { return s.addr }

// Stop saves the data and stops the server, like SHUTDOWN SAVE. New connections are refused until Restart.
func (s *Server) Stop() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stop(true)
}

// Restart stops the server if it is running and starts it again with the same data and clock. Changes made by CONFIG
// SET are lost.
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

// Close stops the server permanently and removes its data.
func (s *Server) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	_ = s.stop(false)       // cannot fail, because nothing is saved
	_ = os.RemoveAll(s.dir) // at worst, a temporary directory remains
}

// FastForward advances the server's clock by d. When it returns, all keys with a TTL of at most d have expired.
func (s *Server) FastForward(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.moveClock(s.clockOffset + d + time.Millisecond) // a key is still valid in the millisecond of its expiry time
}

// SetTime sets the server's clock, which keeps running from t.
func (s *Server) SetTime(t time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.moveClock(time.Until(t))
}

func (s *Server) moveClock(ahead time.Duration) {
	s.clockOffset = ahead
	if s.srv != nil {
		s.srv.MoveClock(ahead)
	}
}

// Seed makes SPOP, SRANDMEMBER, HRANDFIELD and ZRANDMEMBER deterministic for collections with a compact encoding
// (listpack or intset). RANDOMKEY and larger collections still vary between runs, because their order in memory does.
func (s *Server) Seed(n uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seed = &n
	if s.srv != nil {
		s.srv.Seed(n)
	}
}

// Log returns the server's log so far.
func (s *Server) Log() string {
	text, _ := os.ReadFile(s.logPath()) // a missing file means an empty log
	return string(text)
}

func (s *Server) logPath() string { return filepath.Join(s.dir, "redis.log") }
