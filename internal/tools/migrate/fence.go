package migrate

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/net/resp"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/tools/remote"
)

// The cutover closes the source to writes by making it require more replicas than it can have. Unlike a pause, that
// has no end, answers each write with an error, and does not hold up the messages of Sentinels.
//
// The number also says what to restore, so that reopening needs no other record: it is the former number plus
// closedOffset, and plus as much again if min-replicas-max-lag was 0, which turns the requirement off.
const (
	closedOffset = replication.ClosedToWrites

	minReplicas = "min-slaves-to-write" // all versions know the old names
	maxLag      = "min-slaves-max-lag"
)

// A commander runs a command on one server.
type commander func(args ...string) (resp.Value, error)

func (c *client) on(host string) commander {
	return func(args ...string) (resp.Value, error) { return c.runOn(host, 0, args...) }
}

func (do commander) number(parameter string) (int, error) {
	v, err := do("CONFIG", "GET", parameter)
	if err != nil {
		return 0, fmt.Errorf("CONFIG GET: %w", err)
	}
	if len(v.Elems) != 2 {
		return 0, fmt.Errorf("CONFIG GET: %w", remote.ReplyError("ERR the server hides "+parameter))
	}
	return strconv.Atoi(v.Elems[1].Str)
}

func (do commander) setNumber(parameter string, n int) error {
	if _, err := do("CONFIG", "SET", parameter, strconv.Itoa(n)); err != nil {
		return fmt.Errorf("CONFIG SET: %w", err)
	}
	return nil
}

// closeToWrites closes a server, and reports whether it was open.
func (do commander) closeToWrites() (wasOpen bool, err error) {
	n, err := do.number(minReplicas)
	lag, lagErr := do.number(maxLag)
	if err := errors.Join(err, lagErr); err != nil {
		return false, err
	}
	if wasOpen = n < closedOffset; wasOpen {
		n += closedOffset
		if lag == 0 {
			n += closedOffset
		}
		err = do.setNumber(minReplicas, n)
	}
	if err == nil && lag == 0 {
		err = do.setNumber(maxLag, 1)
	}
	return wasOpen, err
}

// reopen undoes closeToWrites, and reports whether the server was closed.
func (do commander) reopen() (wasClosed bool, err error) {
	n, err := do.number(minReplicas)
	if err != nil || n < closedOffset {
		return false, err
	}
	if n >= 2*closedOffset {
		if err := do.setNumber(maxLag, 0); err != nil {
			return true, err
		}
	}
	return true, do.setNumber(minReplicas, n%closedOffset)
}

// tryWrite sends a master a write that changes nothing, once, and returns why it has failed.
func (c *client) tryWrite(host string) error {
	key := stateKeyPrefix + newToken() + "{" + crc.SlotTag(max(slices.Index(c.slots, host), 0)) + "}"
	req := c.command(key, "DEL", key)
	if remaining, cause := c.try(0, []*request{req}); len(remaining) > 0 {
		return cause
	}
	if req.replies[0].IsError() {
		return remote.ReplyError(req.replies[0].Str)
	}
	return nil
}

var errStillOpen = errors.New("it still accepts writes")

// proveClosed returns an error unless every master refuses a write. It waits for one that does not answer.
func (c *client) proveClosed() error {
	for began := time.Now(); ; time.Sleep(retryAfter) {
		err := c.connect()
		for _, host := range c.masters() {
			if err != nil {
				break
			}
			err = c.tryWrite(host)
			// A server whose disk fails gives that reason first.
			if reply, _ := errors.AsType[remote.ReplyError](err); reply.HasCode("NOREPLICAS", "MISCONF") {
				err = nil
			} else if err == nil {
				return fmt.Errorf("%s: %w", host, errStillOpen)
			}
		}
		if err == nil || isRefusal(err) || time.Since(began) > c.retryTimeout {
			return err
		}
	}
}

// replicas returns the addresses of the masters' replicas. Those of a Raft group are all its nodes. A Sentinel also
// knows the replicas that are down.
func (c *client) replicas() (hosts []string, err error) {
	if c.endpoint.IsGroup() {
		isMaster := func(host string) bool { return slices.Contains(c.masters(), host) }
		return slices.DeleteFunc(c.endpoint.GroupNodes(), isMaster), nil
	}
	for _, master := range c.masters() {
		info, err := c.info(master, "replication")
		if err != nil {
			return nil, err
		}
		for i := range info.Int("connected_slaves") {
			if r := info.Parts(fmt.Sprint("slave", i)); r.Int("port") != 0 { // a tool such as this one has none
				hosts = append(hosts, net.JoinHostPort(r["ip"], r["port"]))
			}
		}
	}
	hosts = append(hosts, c.endpoint.KnownReplicas()...)
	slices.Sort(hosts)
	return slices.Compact(hosts), nil
}

// eachServer calls change for each server that has settings and users of its own: the masters, and except in a Raft
// group their replicas, which a failover would promote. The failure of a replica is only a warning.
func (c *client) eachServer(r *report, what string, change func(host string, do commander) error) error {
	for _, host := range c.masters() {
		if err := change(host, c.on(host)); err != nil {
			return fmt.Errorf("%s: %w", host, err)
		}
	}
	if c.endpoint.IsGroup() {
		return nil
	}
	replicas, err := c.replicas()
	for _, host := range replicas {
		cn, err := c.endpoint.Dial(host)
		if err == nil {
			err = change(host, cn.Do)
			cn.Close()
		}
		if err != nil {
			r.warn("cannot %s the replica %s, so do not promote it: %v", what, host, err)
		}
	}
	return err
}

// saveSettings makes a change of the settings outlast a restart, as a Raft group does by itself.
func (c *client) saveSettings(do commander) error {
	if c.endpoint.IsGroup() {
		return nil
	}
	_, err := do("CONFIG", "REWRITE")
	return err
}

// A fence is the state of a source that this run has closed to writes.
type fence struct {
	source  *client
	wasOpen []string // the masters that no earlier run had closed
	history string   // source.historyToken when they were all closed
}

// manualCutover is the way for a source that the tool cannot close.
const manualCutover = "To cut over by hand, pass --close-source=false, and stop all writers first, or block them " +
	"with --pause. Then restart the applications at the target"

func (o *Options) reopenAdvice() string { return "to undo that, " + reopenCommand(o.From) }

func reopenCommand(e *Endpoint) string {
	command := "redis-migrate --reopen " + e.Operand()
	if e.TLS || e.Password != "" {
		return "run this with the server's login and TLS options: " + command
	}
	return "run: " + command
}

// planClosing decides whether the cutover closes the source, and checks that it can.
func (m *migration) planClosing(to *client) error {
	if m.Once || (m.CloseSource != nil && !*m.CloseSource) {
		return nil
	}
	dbs, err := m.source.databases()
	if err != nil {
		return err
	}
	isShared := slices.ContainsFunc(m.source.processes(), func(id string) bool {
		return strings.Trim(id, "0") != "" && slices.Contains(to.processes(), id)
	})
	isPartial := m.Scope.Match != "" || isShared
	for db := range dbs {
		_, isSelected := m.Scope.db(db)
		isPartial = isPartial || !isSelected
	}
	if isPartial && m.CloseSource == nil {
		m.report.warn("only a part of the source is migrated, so the cutover leaves it open. Stop the writers of " +
			"that part first, or pass --close-source to stop all")
		return nil
	}
	if isShared {
		return errors.New("--close-source would close the target too")
	}
	m.closesSource = true
	m.checkDisconnecting()
	switch err := m.source.checkClosing(); {
	case err == nil:
	case m.CutoverLag >= 0:
		return fmt.Errorf("the cutover cannot close it to writes: %w. %s", err, manualCutover)
	default: // the user may get the rights before asking for the cutover
		m.report.warn("the cutover will fail, unless the source can be closed to writes by then: %v. %s", err,
			manualCutover)
	}
	return nil
}

// checkClosing returns why the masters cannot be closed to writes. It changes nothing.
func (c *client) checkClosing() error {
	for _, host := range c.masters() {
		info, err := c.info(host)
		switch {
		case err != nil:
			return err
		case info["role"] == "slave" && !c.endpoint.FailsOver():
			return errors.New("it is a replica, whose master takes the writes")
		case info["vermilion_version"] == "0.1.0" && c.endpoint.IsGroup():
			return errors.New("a Raft group of Vermilion 0.1.0 ignores min-replicas-to-write")
		}
		n, err := c.on(host).number(minReplicas)
		if err == nil {
			err = c.on(host).setNumber(minReplicas, n)
		}
		if err != nil {
			return err
		}
		if err := c.tryWrite(host); isUnavailable(err) {
			return fmt.Errorf("DEL, with which the tool tests that: %w", err)
		}
	}
	if c.hasFunctions() {
		return nil
	}
	used, err := c.usedCommands()
	if slices.Contains(used, "eval") || slices.Contains(used, "evalsha") {
		return errors.New("it runs scripts, which ignore min-replicas-to-write before Redis 7.0")
	}
	return err
}

// closeSource closes the masters of the source to writes, and proves it. After an error, abortCutover undoes that.
func (m *migration) closeSource() error {
	from, err := newClient(m.From, "", m.RetryTimeout, m.report.logf)
	if err != nil {
		return err
	}
	m.fence = &fence{source: from}
	if err := from.checkClosing(); err != nil {
		return fmt.Errorf("closing the source to writes: %w. %s", err, manualCutover)
	}
	m.sourceIsClosed.Store(true)
	for _, host := range from.masters() {
		wasOpen, err := from.on(host).closeToWrites()
		if wasOpen {
			m.fence.wasOpen = append(m.fence.wasOpen, host)
		}
		if err != nil {
			return fmt.Errorf("closing %s to writes: %w", host, err)
		}
	}
	if err := from.proveClosed(); err != nil {
		return fmt.Errorf("closing the source to writes: %w. %s", err, manualCutover)
	}
	m.fence.history = from.historyToken()
	m.report.logf("closed the source to writes; %s", m.reopenAdvice())
	return nil
}

// abortFence reopens what this run has closed, unless applications may be using the target.
func (m *migration) abortFence() {
	f := m.fence
	if f == nil {
		return
	}
	m.fence = nil
	defer f.source.close()
	if m.targetReleased || len(f.wasOpen) == 0 {
		return
	}
	for _, host := range f.wasOpen {
		if _, err := f.source.on(host).reopen(); err != nil {
			m.report.warn("%s stays closed to writes (%v); %s", host, err, m.reopenAdvice())
			return
		}
	}
	m.sourceIsClosed.Store(false)
	m.report.logf("reopened the source, because the cutover has failed")
}

// secureFence reports a problem if the source may have accepted a write since it was closed. It then keeps a restart
// or a failover from opening it.
func (m *migration) secureFence() error {
	from := m.fence.source
	err := from.proveClosed()
	if errors.Is(err, errStillOpen) || (err == nil && from.historyToken() != m.fence.history) {
		m.report.problem("the source was restarted, replaced or reopened during the cutover, and may have accepted " +
			"writes: check the target with --compare 100")
	} else if err != nil {
		return fmt.Errorf("checking that the source is still closed: %w", err)
	}
	return from.eachServer(m.report, "close", func(host string, do commander) error {
		if _, err := do.closeToWrites(); err != nil {
			return err
		}
		if err := from.saveSettings(do); err != nil {
			m.report.warn("a restart would reopen %s, because CONFIG REWRITE fails: %v", host, err)
		}
		return nil
	})
}

// reopenSource implements --reopen.
func (m *migration) reopenSource() error {
	err := m.source.eachServer(m.report, "reopen", func(host string, do commander) error {
		wasClosed, err := do.reopen()
		switch {
		case err != nil:
			return err
		case !wasClosed:
			m.report.logf("no cutover has closed %s", host)
			return nil
		}
		m.report.logf("reopened %s", host)
		if err := m.source.saveSettings(do); err != nil && !strings.Contains(err.Error(), "without a config file") {
			m.report.warn("a restart may close %s again, because CONFIG REWRITE fails: %v", host, err)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	return nil
}

// checkOpen returns an error if an earlier cutover has closed the target. The operands may have been swapped by
// mistake, so the tool does not reopen it unasked.
func (m *migration) checkOpen(to *client) error {
	if to.isClosed() {
		return fmt.Errorf("a cutover has closed the target to writes; to use it again, %s", reopenCommand(m.To))
	}
	return nil
}

// isClosed reports whether a cutover has closed one of the masters.
func (c *client) isClosed() bool {
	return slices.ContainsFunc(c.masters(), func(host string) bool {
		n, err := c.on(host).number(minReplicas)
		return err == nil && n >= closedOffset
	})
}
