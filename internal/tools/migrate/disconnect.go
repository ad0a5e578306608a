package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"vermilion/internal/tools/remote"
)

// A client looks up the name of its server only when it connects, so one that stays connected to the source never
// finds the target. The tool cannot tell when the name has changed for all clients. It therefore closes their
// connections again and again, until they stay away.

const (
	disconnectInterval = 500 * time.Millisecond
	// defaultQuietPeriod is the time in which the user changes the name. A client that is idle until then does not
	// reconnect, so its absence proves nothing.
	defaultQuietPeriod = time.Minute

	manualDisconnect = "once the applications are pointed to the target, send CLIENT KILL TYPE normal and CLIENT " +
		"KILL TYPE pubsub to each node of the source"
)

// checkDisconnecting warns if the tool may not disconnect the source's clients.
func (m *migration) checkDisconnecting() {
	for _, command := range [][]string{{"CLIENT", "LIST", "invalid"}, {"CLIENT", "KILL", "ID", "invalid"}} {
		if _, err := m.source.run(0, "", command...); isUnavailable(err) {
			m.report.warn("the cutover cannot disconnect the source's clients (%v); %s", err, manualDisconnect)
			return
		}
	}
}

// dialSourceNodes connects to every node of the source. That must come before the user is told to switch, because the
// address of the source may be the very name that then leads to the target.
func (m *migration) dialSourceNodes() map[string]*remote.Conn {
	from, conns := m.fence.source, map[string]*remote.Conn{}
	replicas, _ := from.replicas() // secureFence has just reported any error
	for _, host := range append(from.masters(), replicas...) {
		cn, err := m.From.Dial(host)
		if err != nil {
			m.report.warn("cannot disconnect the clients of %s: %v", host, err)
			continue
		}
		_, _ = cn.Do("CLIENT", "SETNAME", "redis-migrate") // two addresses may lead to one node
		conns[host] = cn
	}
	from.close()
	m.source.close()
	return conns
}

// disconnectClients closes the connections of the source's clients until none has come back for the time of --pause.
// It gives up after --patience, or when the user interrupts it.
func (m *migration) disconnectClients(conns map[string]*remote.Conn) {
	defer func() {
		for _, cn := range conns {
			cn.Close()
		}
	}()
	quiet, began := cmp.Or(m.Pause, defaultQuietPeriod), time.Now()
	end, remindAt := began.Add(m.Pause), began.Add(progressInterval)
	hasExplained := false
	for {
		clients := m.disconnectOnce(conns)
		now := time.Now()
		if len(clients) > 0 {
			end = now.Add(quiet)
		}
		switch {
		case len(conns) == 0:
			return
		case len(clients) == 0 && !now.Before(end):
			m.report.logf("the source has no clients left")
			return
		case len(clients) > 0 && now.Sub(began) > quiet+m.RetryTimeout:
			m.report.warn("clients still connect to the source, such as %s; %s", clients[0], manualDisconnect)
			return
		case len(clients) > 0 && !hasExplained:
			m.report.logf("disconnecting the source's clients until none has come for %v. Once they all use the "+
				"target, you may press Ctrl-C", quiet)
			hasExplained = true
		case len(clients) > 0 && now.After(remindAt):
			m.report.logf("%d clients have connected to the source again, such as %s", len(clients), clients[0])
			remindAt = now.Add(progressInterval)
		}
		select {
		case <-m.interrupted:
			m.report.warn("the source may still have clients; %s", manualDisconnect)
			return
		case <-time.After(disconnectInterval):
		}
	}
}

// disconnectOnce closes the connections of the applications, and describes them. It gives up a node that fails,
// because a new connection might lead to the target.
func (m *migration) disconnectOnce(conns map[string]*remote.Conn) (clients []string) {
	for _, host := range slices.Sorted(maps.Keys(conns)) {
		killed, err := killApplications(conns[host])
		clients = append(clients, killed...)
		if err != nil {
			m.report.warn("cannot disconnect the clients of %s (%v); %s", host, err, manualDisconnect)
			conns[host].Close()
			delete(conns, host)
		}
	}
	return clients
}

func killApplications(cn *remote.Conn) (killed []string, err error) {
	list, err := cn.Do("CLIENT", "LIST")
	if err != nil {
		return nil, err
	}
	clients := slices.DeleteFunc(parseClients(list.Str), isInfrastructure)
	for batch := range slices.Chunk(clients, 1000) {
		for _, client := range batch {
			cn.Send("CLIENT", "KILL", "ID", client["id"]) // spares this connection
		}
		for _, client := range batch {
			v, err := cn.Reply()
			switch {
			case err != nil:
				return killed, err
			case v.IsError():
				return killed, remote.ReplyError(v.Str)
			case v.Int > 0:
				killed = append(killed, fmt.Sprintf("addr=%s name=%.100s", client["addr"], client["name"]))
			}
		}
	}
	return killed, nil
}

// isInfrastructure reports whether a connection comes from a replica, a master, a Sentinel or one of our tools. These
// know the source by its own address, and would return for ever.
func isInfrastructure(client remote.Fields) bool {
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(client["name"], prefix) }
	isLink := strings.ContainsAny(client["flags"], "SM") && !strings.Contains(client["flags"], "O") // O is MONITOR
	return isLink || slices.ContainsFunc([]string{"sentinel-", "redis-migrate", "redis-backup"}, hasPrefix)
}

// parseClients returns the fields of each line in a reply to CLIENT LIST.
func parseClients(list string) (clients []remote.Fields) {
	for line := range strings.Lines(list) {
		fields := remote.Fields{}
		for field := range strings.FieldsSeq(line) {
			name, value, _ := strings.Cut(field, "=")
			fields[name] = value
		}
		clients = append(clients, fields)
	}
	return clients
}
