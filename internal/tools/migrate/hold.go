package migrate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"vermilion/internal/base/simtime"
	"vermilion/internal/tools/remote"
)

// A hold keeps the target from deleting keys while a migration replays commands: import-mode stops both expiration and
// eviction. No load changes any other setting to keep keys. One that the mode does not cover leaves maxmemory-policy to
// the operator.
//
// The tool records nothing about the hold, because the target shows both the mode and the connections that use it. A
// migration that completes ends the mode unless another one is connected. One that is interrupted cannot know whether
// it will be resumed, so it says how to end the mode.
type hold struct {
	report *report
	inUse  bool // applications use the target, so the load must not wait while that is full

	isActive atomic.Bool // the writes rely on import-mode, and new connections join the import

	mu     simtime.Mutex
	joined map[string]string // client.nameOf the masters that have been in the mode, by run_id
}

const importAdvice = "the target is in import-mode. To use it as it is instead, send CONFIG SET import-mode no to " +
	"each of its masters"

// errImportEnded means that applications may be using the target, so the tool must not write to it.
var errImportEnded = errors.New("the target's import-mode was ended, by an operator or by the cutover of another " +
	"migration")

// takeHold puts the target in import-mode if the load replays commands and the target allows it. Otherwise it warns of
// what the target may delete.
func (m *migration) takeHold(replays bool) error {
	to := m.streams[0].target
	if err := m.warnOfCaches(to); err != nil {
		return err
	}
	if !replays {
		return m.warnOfEviction(to)
	}
	err := to.startImportMode()
	if err == nil {
		m.joinImport()
	}
	if !isRefusal(err) {
		return err
	}
	m.report.once(m.report.logf, "the target has no import-mode that the tool may use, so keys that expire there "+
		"before their renewal arrives will have to be copied again")
	return m.warnOfEviction(to)
}

// keepOverdueKeys puts the target in import-mode for a snapshot that has expiry streams, even if no commands follow.
// Otherwise a key that expires before its stream has arrived would never be reported.
func (c *copier) keepOverdueKeys() error {
	if !c.mayImport {
		return nil
	}
	err := c.clients[0].startImportMode()
	if isRefusal(err) {
		c.report.once(c.report.warn, "the tool may not put the target in import-mode, so a key that expires there "+
			"before its expiry stream arrives gets no entry")
		return nil
	}
	if err != nil {
		return err
	}
	c.clients[0].hold.activate()
	for _, to := range c.clients {
		to.joinImport()
	}
	return nil
}

func (m *migration) warnOfEviction(to *client) error {
	_, advice, err := to.memoryLimits()
	if advice != "" {
		m.report.once(m.report.warn, "%s. An eviction makes the load fail", advice)
	}
	return err
}

// warnOfCaches names the cache databases of the target. Their keys are meant to be evicted, so that fails no load.
func (m *migration) warnOfCaches(to *client) error {
	info, err := to.info(to.masters()[0], "memory") // a cluster has no cache databases
	if err == nil && info.HasCaches() {
		m.report.once(m.report.warn, "the target evicts the keys of its cache databases (%s) when it is full, "+
			"including any that are loaded there", info["cache_databases"])
	}
	return err
}

// memoryLimits reports whether a master has a maxmemory. If some evict keys, advice says how to stop that.
func (c *client) memoryLimits() (isLimited bool, advice string, err error) {
	var evicting []string
	for _, host := range c.masters() {
		info, err := c.info(host, "memory")
		if err != nil {
			return false, "", err
		}
		isLimited = isLimited || info.Int("maxmemory") > 0
		if info.Evicts() {
			evicting = append(evicting, host)
		}
	}
	if len(evicting) != 0 {
		advice = "the target evicts keys when it is full, unless you first send CONFIG SET maxmemory-policy " +
			"noeviction to " + strings.Join(evicting, ", ")
	}
	return isLimited, advice, nil
}

// isRefusal reports whether err says that the server lacks a command or a parameter, or that the user may not use it.
func isRefusal(err error) bool {
	reply, ok := errors.AsType[remote.ReplyError](err)
	return ok && reply.HasCode("ERR", "NOPERM")
}

// mastersInImportMode asks with CLIENT IMPORT-SOURCE, because the account may lack the right to run CONFIG.
func (c *client) mastersInImportMode() (hosts []string, err error) {
	for _, host := range c.masters() {
		_, err := c.runOn(host, 0, "CLIENT", "IMPORT-SOURCE", "ON")
		if isRefusal(err) {
			continue
		}
		if err == nil && !c.hold.imports() {
			_, err = c.runOn(host, 0, "CLIENT", "IMPORT-SOURCE", "OFF")
		}
		if err != nil {
			return nil, err
		}
		hosts = append(hosts, host)
	}
	return hosts, nil
}

// startImportMode sets the mode in the masters that lack it.
func (c *client) startImportMode() error {
	if _, err := c.run(0, "", "CLIENT", "IMPORT-SOURCE", "OFF"); err != nil { // the mode is useless without it
		return err
	}
	importing, err := c.mastersInImportMode()
	for _, host := range c.masters() {
		if err == nil && !slices.Contains(importing, host) {
			_, err = c.runOn(host, 0, "CONFIG", "SET", "import-mode", "yes")
		}
	}
	return err
}

// imports reports whether the writes of the tool rely on import-mode. A nil hold does not.
func (h *hold) imports() bool { return h != nil && h.isActive.Load() }

func (h *hold) targetIsInUse() bool { return h != nil && h.inUse }

// activate lets new connections to the target see expired keys.
func (h *hold) activate() {
	h.isActive.Store(true)
	h.report.once(h.report.logf, "until the load ends, %s", importAdvice)
}

// joinImport lets all connections to the target see expired keys from now on.
func (m *migration) joinImport() {
	m.hold.activate()
	for _, s := range m.streams {
		s.target.joinImport()
	}
}

// joinImport lets the existing connections see expired keys.
func (c *client) joinImport() {
	for host, cn := range c.conns {
		if err := c.join(host, cn); err != nil {
			c.dropConn(host) // the next connection tries again
		}
	}
}

// join lets a new connection to the named master see expired keys. If that process has been in import-mode and no
// longer is, join returns errImportEnded. Any other master gets the mode: it is new in the cluster, or has lost the
// mode in a restart or a failover.
func (h *hold) join(name string, cn *remote.Conn) error {
	if !h.imports() {
		return nil
	}
	info, err := cn.Info("server")
	if err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, err = cn.Do("CLIENT", "IMPORT-SOURCE", "ON"); isRefusal(err) {
		if h.joined[info["run_id"]] != "" {
			return errImportEnded
		}
		if _, err := cn.Do("CONFIG", "SET", "import-mode", "yes"); err != nil {
			return err
		}
		h.report.once(h.report.warn, "%s was not in import-mode for a while, and now is again", name)
		_, err = cn.Do("CLIENT", "IMPORT-SOURCE", "ON")
	}
	if err != nil {
		return err
	}
	if h.joined == nil {
		h.joined = map[string]string{}
	}
	h.joined[info["run_id"]] = name
	return nil
}

// releaseHold ends import-mode, even that of another run, unless another migration is connected. Each one leaves the
// import before it looks for the others, so that two simultaneous cutovers do not both leave the mode set.
func (m *migration) releaseHold() error {
	to := m.streams[0].target
	if m.hold.isActive.Swap(false) {
		for _, s := range m.streams {
			if err := s.target.broadcast(0, "CLIENT", "IMPORT-SOURCE", "OFF"); err != nil {
				return err
			}
		}
	}
	_ = to.connect() // finds new masters; after an error, the commands below wait for the known ones
	hosts, err := to.mastersInImportMode()
	if err != nil {
		return err
	}
	for _, host := range hosts {
		clients, err := to.runOn(host, 0, "CLIENT", "LIST")
		if err != nil && !isRefusal(err) {
			return err
		}
		if other := m.otherImporter(clients.Str); other != "" {
			m.report.warn("another migration is still running (%s), so %s", other, importAdvice)
			return nil
		}
	}
	for _, host := range hosts {
		if _, err := to.runOn(host, 0, "CONFIG", "SET", "import-mode", "no"); isRefusal(err) {
			m.report.warn("send CONFIG SET import-mode no to %s, which does not let the tool do that: %v", host, err)
		} else if err != nil {
			return fmt.Errorf("ending import-mode in %s: %w", host, err)
		}
	}
	if !to.vermilion { // a former master of Vermilion follows its successor
		m.hold.releaseFormerMasters(to)
	}
	return nil
}

// otherImporter describes the first connection in a CLIENT LIST that imports for another process, or returns "".
func (m *migration) otherImporter(clients string) string {
	for _, fields := range parseClients(clients) {
		// The server may not have noticed yet that the copiers have closed their connections.
		state, _, _ := strings.Cut(fields["name"], "/")
		isOurs := slices.ContainsFunc(m.streams, func(s *stream) bool { return string(s.state) == state })
		if strings.Contains(fields["flags"], "I") && !isOurs {
			return fmt.Sprintf("addr=%s name=%s", fields["addr"], fields["name"])
		}
	}
	return ""
}

// releaseFormerMasters ends the mode in the servers that are no longer masters. They may be down.
func (h *hold) releaseFormerMasters(to *client) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, host := range slices.Compact(slices.Sorted(maps.Values(h.joined))) {
		if slices.Contains(to.masters(), host) {
			continue
		}
		cn, err := to.endpoint.Dial(host)
		if err == nil {
			_, err = cn.Do("CONFIG", "SET", "import-mode", "no")
			cn.Close()
		}
		if err != nil {
			h.report.warn("send CONFIG SET import-mode no to the former master %s: %v", host, err)
		}
	}
}

// warnOfImportMode is for the loads that are not migrations, and so leave the mode alone.
func (m *migration) warnOfImportMode(to *client) error {
	hosts, err := to.mastersInImportMode()
	if len(hosts) > 0 {
		m.report.warn("the target is in import-mode, so it neither evicts keys nor deletes expired ones. Unless a "+
			"migration still needs that, send CONFIG SET import-mode no to %s", strings.Join(hosts, ", "))
	}
	return err
}

// explainFailure is Options.explain, but asks the target if that answers. An earlier run may have left the mode set,
// or an operator may have ended it.
func (m *migration) explainFailure(err error) error {
	if to, connectErr := newClient(m.To, "", 0, m.report.logf); connectErr == nil {
		defer to.close()
		if hosts, askErr := to.mastersInImportMode(); askErr == nil {
			m.hold.isActive.Store(len(hosts) > 0)
		}
	}
	return m.explain(err)
}

// explain adds to an error what the tool leaves set in the target.
func (h *hold) explain(err error) error {
	if h.imports() {
		return fmt.Errorf("%w; %s", err, importAdvice)
	}
	return err
}
