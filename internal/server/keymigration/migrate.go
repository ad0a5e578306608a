package keymigration

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"syscall"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
)

func (p *Sockets) migrateHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{"migrate": p.migrate}
}

const (
	errMigrateKey     = "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string"
	errMigrateConnect = "IOERR error or timeout connecting to the client"
	errMigrateWrite   = "IOERR error or timeout writing to target instance"
	errMigrateRead    = "IOERR error or timeout reading to target instance"
	errMigrateTarget  = "ERR Target instance replied with error: "
)

// migration is one MIGRATE. From the dump of its keys to their deletion it keeps their shards locked and its loop
// waiting, so that no change of a key here is lost. Two servers that wait for each other's keys, or one that waits for
// its own, go on after the timeout: there is no wait without one.
type migration struct {
	host, port string
	db         int64         // there
	timeout    time.Duration // of each step: connecting, a part of the request, a reply
	copy       bool
	replace    bool
	login      []string // AUTH with its arguments; nil: none

	keys     []keyspace.Key // the keys that exist in this server
	accepted []keyspace.Key // the keys that the target has taken
	refusal  string         // the first error reply
}

// migrate is MIGRATE host port key|"" destination-db timeout [COPY] [REPLACE] [AUTH password] [AUTH2 username password]
// [KEYS key ...].
func (p *Sockets) migrate(s *engine.Session, c *command.Ctx) {
	m, ok := migrateArgs(c)
	if !ok {
		return
	}
	for _, k := range c.Keys {
		if !c.DB.Read(c.W, k).IsNil() {
			m.keys = append(m.keys, k)
		}
	}
	if len(m.keys) == 0 {
		c.Status("NOKEY")
		return
	}
	failure := m.run(c, p)
	if !m.copy && len(m.accepted) != 0 {
		s.Loop.Engine.Departures.Record(func() { m.deleteAccepted(c) })
	}
	switch {
	case m.refusal != "":
		c.Error(errMigrateTarget + m.refusal)
	case failure != "":
		c.Error(failure)
	default:
		c.OK()
	}
}

// migrateArgs parses the command line; on an error, that is the reply and ok is false.
func migrateArgs(c *command.Ctx) (m *migration, ok bool) {
	m = &migration{host: string(c.Args[1]), port: string(c.Args[2])}
options:
	for i := 6; i < len(c.Args); i++ {
		more := len(c.Args) - 1 - i
		switch {
		case c.Is(i, "copy"):
			m.copy = true
		case c.Is(i, "replace"):
			m.replace = true
		case c.Is(i, "auth") && more >= 1:
			m.login = []string{"AUTH", string(c.Args[i+1])}
			i++
		case c.Is(i, "auth2") && more >= 2:
			m.login = []string{"AUTH", string(c.Args[i+1]), string(c.Args[i+2])}
			i += 2
		case c.Is(i, "keys"):
			if len(c.Args[3]) != 0 {
				c.Error(errMigrateKey)
				return nil, false
			}
			break options
		default:
			c.Error(command.ErrSyntax)
			return nil, false
		}
	}
	ms, ok := c.IntArg(5)
	if !ok {
		return nil, false
	}
	if ms <= 0 {
		ms = 1000
	}
	m.timeout = time.Duration(min(ms, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
	m.db, ok = c.IntArg(4)
	return m, ok
}

// run has the target restore the keys; failure is the error reply if the connection failed. That is tried once more if
// nothing has come back: a socket that was kept may have been closed by the target.
func (m *migration) run(c *command.Ctx, kept *Sockets) (failure string) {
	for again := true; ; again = false {
		var t *listen.Link
		if again { // or else that one may have been closed as well
			t = kept.Take(addressOf(m.host, m.port))
		}
		if t != nil {
			t.Patience = m.timeout
		} else {
			var err error
			if t, err = kept.dialMigrate(m.host, m.port, m.timeout); err != nil {
				if listen.IsTimeout(err) || errors.Is(err, syscall.ECONNREFUSED) {
					return errMigrateWrite // where Redis notices it
				}
				return errMigrateConnect
			}
		}
		failure, err := m.exchange(c, t)
		if err == nil {
			kept.Put(t)
			return ""
		}
		t.Close()
		if !again || listen.IsTimeout(err) || m.refusal != "" || len(m.accepted) != 0 {
			return failure
		}
	}
}

// exchange sends everything and reads the replies. If the connection fails, failure is the error reply.
func (m *migration) exchange(c *command.Ctx, t *listen.Link) (failure string, err error) {
	var setup [][]string
	if m.login != nil {
		setup = append(setup, m.login)
	}
	if t.DB != m.db {
		setup = append(setup, []string{"SELECT", strconv.FormatInt(m.db, 10)})
	}
	for part := range slices.Chunk(m.request(c, setup), 64<<10) {
		if err := t.Send(part); err != nil {
			return errMigrateWrite, err
		}
	}
	t.DB = m.db
	for range setup {
		if _, err := m.receive(t); err != nil {
			return errMigrateRead, err
		}
	}
	ready := m.refusal == "" // or else the keys went to the wrong database, or nowhere
	for _, k := range m.keys {
		ok, err := m.receive(t)
		if err != nil {
			return errMigrateRead, err
		}
		if ok && ready {
			m.accepted = append(m.accepted, k)
		}
	}
	return "", nil
}

// request is the setup and a RESTORE for each key.
func (m *migration) request(c *command.Ctx, setup [][]string) (out []byte) {
	for _, argv := range setup {
		out = resp.AppendCommand(out, argv...)
	}
	restore := "RESTORE"
	if c.Cfg.ClusterEnabled {
		restore = "RESTORE-ASKING"
	}
	for _, k := range m.keys {
		e, left := c.DB.Peek(k), int64(0)
		if expiry, ok := e.Expiry(); ok {
			left = max(expiry-time.Now().UnixMilli(), 1) // 0 means none
		}
		argv := [][]byte{[]byte(restore), k.Name, num.AppendInt(nil, left), c.Payload(k, e)}
		if m.replace {
			argv = append(argv, []byte("REPLACE"))
		}
		out = resp.AppendCommandArgs(out, argv)
	}
	return out
}

// receive reads a reply and says whether it is no error.
func (m *migration) receive(t *listen.Link) (ok bool, err error) {
	reply, err := t.Receive()
	if err != nil || !reply.IsError() {
		return err == nil, err
	}
	t.DB = -1
	if m.refusal == "" {
		m.refusal = reply.Str
	}
	return false, nil
}

// deleteAccepted removes what has been moved. A key that was named twice counts twice, as the target has accepted it
// twice.
func (m *migration) deleteAccepted(c *command.Ctx) {
	argv := [][]byte{[]byte("DEL")}
	for _, k := range m.accepted {
		c.DB.Delete(c.W, k, c.Cfg.LazyfreeLazyServerDel)
		c.ChangedKey(c.DB, k, config.NotifyGeneric, "del", 1)
		argv = append(argv, k.Name)
	}
	c.Rewrite(argv...)
}
