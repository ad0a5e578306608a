package restore

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/topology"
)

// scratchConfig is the configuration of a scratch server. It saves nothing and has no limits of its own. rdb-version
// also keeps Redis and Valkey from starting, whose replicas treat expired data differently.
const scratchConfig = `rdb-version auto
port 0
unixsocket %q
unixsocketperm 700
databases %d
replicaof 127.0.0.1 %d
masterauth %s
save ""
loglevel warning
enable-debug-command yes
repl-diskless-load on-empty-db
repl-diskless-sync-delay 0
repl-timeout 2000000
proto-max-bulk-len 1024gb
client-query-buffer-limit 1024gb
`

const (
	maxWarnings   = 4                // lines of the scratch server's log that an error quotes
	loginTimeout  = 10 * time.Second // for a connection to the master's port to give the password
	causeTimeout  = time.Minute      // for the server to tell why it has failed
	checkInterval = 4 << 20          // bytes of commands after which a replay looks for a failure
)

// These failures are overcome by trying again with other settings.
var (
	errDatabases = errors.New("the data uses more databases than the temporary server has")
	errFormat    = errors.New("the data does not fit the RDB format")
)

var (
	errCommand    = errors.New("a recorded write cannot be replayed")
	errDefinition = errors.New("a search index or module data cannot be restored (--match '*' restores only the keys)")

	// These cases of errCommand concern deepPathsParameter.
	errPathMissing   = fmt.Errorf("%w", errCommand)
	errPathAmbiguous = fmt.Errorf("%w", errCommand)
)

// causes has the error for each failure code of the server.
var causes = map[replication.Failure]error{
	replication.FailureDatabases:     errDatabases,
	replication.FailureRDBVersion:    errFormat,
	replication.FailurePathMissing:   errPathMissing,
	replication.FailurePathAmbiguous: errPathAmbiguous,
	replication.FailureCommand:       errCommand,
}

// scratch is a temporary redis-server whose master is this program. A replica accepts everything that a master
// propagates, never expires or evicts a key, and can load a snapshot without a file. Its methods return the errors of
// connections, which explain replaces with their cause.
type scratch struct {
	parent   context.Context
	ctx      context.Context // canceling it kills the server
	abort    context.CancelCauseFunc
	budget   int64         // the memory that it may use, in bytes
	dir      string        // holds only the socket
	exited   chan struct{} // closed when the process has ended; the next two fields are valid from then on
	exit     error
	warnings []string

	server  remote.Server // connects to the socket
	client  *remote.Conn
	link    net.Conn // the replication link
	acks    *bufio.Reader
	out     []byte // commands that are not sent yet
	offset  int64  // the bytes of commands that are sent
	checked int64  // the offset at the last look for a failure
}

// findServer returns the redis-server next to this program, or else the one in PATH.
func findServer() (string, error) {
	if self, err := os.Executable(); err == nil {
		if path, err := exec.LookPath(filepath.Join(filepath.Dir(self), "redis-server")); err == nil {
			return path, nil
		}
	}
	path, err := exec.LookPath("redis-server")
	if err != nil {
		return "", errors.New("redis-server is neither next to redis-backup nor in PATH: name it with --server")
	}
	return path, nil
}

// startScratch starts a scratch server and waits until it asks for a snapshot. The caller must call close.
func startScratch(
	ctx context.Context, machine *cmdline.Machine, program string, databases int, budget int64, args []string,
) (s *scratch, err error) {
	if program == "" {
		if program, err = findServer(); err != nil {
			return nil, err
		}
	}
	// A replica connects only over TCP. Other users can reach the port, so the replica must give a password.
	listener, err := machine.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	defer listener.Close()
	s = &scratch{parent: ctx, budget: budget, exited: make(chan struct{})}
	s.server.DialTimeout = machine.DialTimeout
	if s.dir, err = os.MkdirTemp("", "redis-backup-"); err != nil {
		return nil, err
	}
	s.ctx, s.abort = context.WithCancelCause(ctx)
	context.AfterFunc(s.ctx, func() { listener.Close() })
	password := rand.Text()
	config := fmt.Sprintf(scratchConfig, s.socket(), databases, listener.Addr().(*net.TCPAddr).Port, password)
	args = append([]string{program, "-", "--dir", s.dir}, args...)
	run := machine.RunServer
	if run == nil {
		run = s.runProcess
	}
	log, output := io.Pipe()
	go func() {
		defer output.Close()
		s.exit = run(s.ctx, args, config, output)
	}()
	go s.supervise(log)
	if err = s.accept(listener, password); err == nil {
		s.client, err = s.server.Dial(s.socket())
	}
	if err == nil {
		_, err = s.client.Do("DEBUG", "SET-ALLOW-ACCESS-EXPIRED", "1")
	}
	if err != nil {
		defer s.close()
		return nil, fmt.Errorf("starting %s, which must be Vermilion's: %w", program, s.explain(err))
	}
	return s, nil
}

func (s *scratch) cancel() { s.abort(nil) }

func (s *scratch) socket() string { return filepath.Join(s.dir, "socket") }

// runProcess runs the server as a child process, whose memory it watches.
func (s *scratch) runProcess(ctx context.Context, args []string, config string, log io.Writer) error {
	runtime.LockOSThread() // the child is killed when this thread ends
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = append(os.Environ(), "REDIS_PASSWORD=", "REDIS_PASSWORD_FILE=") // the image's server would require them
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(config), log, log
	cmd.SysProcAttr = childAttributes()
	if err := cmd.Start(); err != nil {
		return err
	}
	go s.watchMemory(cmd.Process.Pid, s.budget)
	if err := cmd.Wait(); ctx.Err() == nil || cmd.ProcessState.Exited() {
		return err
	}
	return nil
}

// supervise collects the server's warnings until it has ended. They are only quoted to the user, and decide nothing.
func (s *scratch) supervise(log io.Reader) {
	defer close(s.exited)
	defer s.cancel()
	var err error
	for in := bufio.NewReader(log); err == nil; {
		var line string
		line, err = in.ReadString('\n')
		if _, message, ok := strings.Cut(line, " # "); ok {
			line = message
		}
		line = strings.TrimSpace(line)
		if _, failure, ok := strings.Cut(line, "sending an error to its master: "); ok {
			line = "a command failed with " + failure
		}
		isAdvice := strings.HasPrefix(strings.ToUpper(line), "WARNING") // about the settings of the machine
		if line != "" && line != "Reading config from stdin" && !isAdvice && len(s.warnings) < maxWarnings {
			s.warnings = append(s.warnings, line)
		}
	}
}

// cause returns the error for the server's failure code, or nil if it gives none.
func (s *scratch) cause() error {
	if s.client == nil {
		return nil
	}
	defer time.AfterFunc(causeTimeout, s.cancel).Stop()
	info, _ := s.client.Info("stats") // the server may have exited
	return causes[replication.Failure(info[replication.FailureField])]
}

// explain stops the server after the error err. It returns the cause that the server gives, or else err, together with
// the server's warnings.
func (s *scratch) explain(err error) error {
	err = cmp.Or(s.cause(), err)
	s.cancel()
	<-s.exited
	switch {
	case s.parent.Err() != nil:
		return context.Cause(s.parent)
	case errors.Is(context.Cause(s.ctx), errMemory):
		return context.Cause(s.ctx)
	case len(s.warnings) > 0 && errors.Is(err, net.ErrClosed): // this program has closed it, after the server's exit
		return fmt.Errorf("the temporary server reports: %s", strings.Join(s.warnings, "; "))
	case len(s.warnings) > 0:
		return fmt.Errorf("%w; the temporary server reports: %s", err, strings.Join(s.warnings, "; "))
	case s.exit != nil:
		return fmt.Errorf("the temporary server: %w", s.exit)
	}
	return err
}

func (s *scratch) close() {
	s.cancel()
	<-s.exited
	if s.client != nil {
		s.client.Close()
	}
	if s.link != nil {
		s.link.Close()
	}
	_ = os.RemoveAll(s.dir) // at worst, a temporary directory remains
}

// accept waits for a connection that gives the password, and answers its handshake up to PSYNC.
func (s *scratch) accept(listener net.Listener, password string) error {
	for {
		link, err := listener.Accept()
		if err != nil {
			return err
		}
		if answerHandshake(link, password) {
			s.link, s.acks = link, bufio.NewReader(link)
			return nil
		}
		link.Close()
	}
}

// answerHandshake reports whether the peer has sent PSYNC after the right password.
func answerHandshake(link net.Conn, password string) bool {
	const maxHandshake = 4096 // bytes
	link.SetDeadline(time.Now().Add(loginTimeout))
	defer link.SetDeadline(time.Time{})
	in := resp.NewReader(io.LimitReader(link, maxHandshake))
	in.Limits.MaxBulkLen, in.Limits.MaxValues = maxHandshake, maxHandshake
	for loggedIn := false; ; {
		v, err := in.Read()
		if err != nil || len(v.Elems) == 0 {
			return false
		}
		switch v.Elems[0].Str {
		case "AUTH":
			loggedIn = subtle.ConstantTimeCompare([]byte(v.Elems[len(v.Elems)-1].Str), []byte(password)) == 1
		case "PSYNC":
			return loggedIn
		}
		if _, err := io.WriteString(link, "+OK\r\n"); err != nil {
			return false
		}
	}
}

// load sends a snapshot, and waits until the server has loaded it.
func (s *scratch) load(snapshot io.Reader) error {
	id, mark := replication.NewHistory().ID, replication.NewHistory().ID
	header := strings.NewReader("+FULLRESYNC " + id + " 0\r\n$EOF:" + mark + "\r\n")
	if _, err := io.Copy(s.link, io.MultiReader(header, snapshot, strings.NewReader(mark))); err != nil {
		return err
	}
	return s.awaitAck(0)
}

// loadFrom is like load for a snapshot that write produces.
func (s *scratch) loadFrom(write func(io.Writer) error) error {
	r, w := io.Pipe()
	written := make(chan error)
	go func() {
		err := write(w)
		w.CloseWithError(err)
		written <- err
	}()
	err := s.load(r)
	r.Close()
	if writeErr := <-written; writeErr != nil && !errors.Is(writeErr, io.ErrClosedPipe) {
		return writeErr
	}
	return err
}

// send queues a command for the replication stream.
func (s *scratch) send(args ...[]byte) error {
	const flushSize = 128 << 10
	s.out = resp.AppendCommandArgs(s.out, args)
	if len(s.out) < flushSize {
		return nil
	}
	return s.flush()
}

func (s *scratch) flush() error {
	n, err := s.link.Write(s.out)
	s.offset += int64(n)
	s.out = s.out[:0]
	if err != nil || s.offset-s.checked < checkInterval {
		return err
	}
	return s.checkCommands()
}

// sync waits until the server has applied all commands. It returns an error if one of them has failed.
func (s *scratch) sync() error {
	end := s.offset + int64(len(s.out))
	s.out = resp.AppendCommand(s.out, "REPLCONF", "GETACK", "*")
	if err := s.flush(); err != nil {
		return err
	}
	if err := s.awaitAck(end); err != nil {
		return err
	}
	return s.checkCommands()
}

// checkCommands returns errCommand if one of the commands that the server has applied so far has failed.
func (s *scratch) checkCommands() error {
	s.checked = s.offset
	return s.checkCounter("unexpected_error_replies", errCommand)
}

// checkCounter returns failure if the server has counted anything in a field of INFO stats.
func (s *scratch) checkCounter(field string, failure error) error {
	info, err := s.client.Info("stats")
	if info.Int(field) != 0 {
		return failure
	}
	return err
}

// awaitAck reads from the link until the server acknowledges the offset.
func (s *scratch) awaitAck(offset int64) error {
	for {
		if err := s.awaitInput(); err != nil {
			return err
		}
		line, err := s.acks.ReadString('\n')
		if err != nil {
			return err
		}
		if line != "ACK\r\n" {
			continue
		}
		var length, acked int64
		if _, err := fmt.Fscanf(s.acks, "$%d\n%d\n", &length, &acked); err != nil || acked >= offset {
			return err
		}
	}
}

// awaitInput waits until the server has sent something. It sends nothing more once a command has failed.
func (s *scratch) awaitInput() error {
	defer s.link.SetReadDeadline(time.Time{})
	for {
		s.link.SetReadDeadline(time.Now().Add(200 * time.Millisecond))
		if _, err := s.acks.Peek(1); !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		if err := s.checkCommands(); err != nil {
			return err
		}
	}
}

// databases returns the number of keys in each database that has any, after all commands are applied.
func (s *scratch) databases() (map[int]int64, error) {
	if err := s.sync(); err != nil {
		return nil, err
	}
	info, err := s.client.Info("keyspace")
	sizes := map[int]int64{}
	for db, counts := range info.Databases() {
		sizes[db] = counts.Int("keys")
	}
	return sizes, err
}

// snapshotOptions are for reading the snapshot of a scratch server, which has no checksum.
var snapshotOptions = rdb.ReadOptions{MaxBuffered: math.MaxInt, NoChecksum: true}

// snapshot calls read with an RDB file of the server's data in the given format version.
func (s *scratch) snapshot(version int, compress bool, read func(io.Reader) error) error {
	c, err := (&topology.Endpoint{Server: s.server}).Dial(s.socket())
	if err != nil {
		return err
	}
	defer c.Close()
	options := []string{"REPLCONF", "rdb-only", "1", "rdb-no-checksum", "1"}
	options = append(options, "capa", "eof", "capa", "rdb-"+strconv.Itoa(version))
	if !compress {
		options = append(options, "rdb-no-compress", "1")
	}
	if _, err := c.Do(options...); err != nil {
		return err
	}
	if _, err := c.Do("PSYNC", "?", "-1"); err != nil {
		return err
	}
	file, _, err := topology.Snapshot(c)
	if err != nil {
		return err
	}
	return read(file)
}

// eachKey calls visit for each key, with its value in the given format version. That includes expired keys.
func (s *scratch) eachKey(version int, visit func(*rdb.Record) error) error {
	return s.snapshot(version, false, func(snapshot io.Reader) error {
		in := rdb.NewReader(snapshot, snapshotOptions)
		for {
			r, err := in.Next()
			if err == nil && r.Kind == rdb.RecordKey {
				err = visit(r)
			}
			if err != nil || r.Kind == rdb.RecordEnd {
				return err
			}
		}
	})
}
