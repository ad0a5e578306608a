package console

import (
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// startMaster starts a master that begins a full sync without delay.
func startMaster(t *testing.T) *oracle.Server {
	t.Helper()
	args := []string{"--repl-diskless-sync-delay", "0"}
	return startKillable(t, oracle.Ours(t), oracle.Options{TCP: true, Args: args})
}

func startReplica(t *testing.T, master *oracle.Server) *oracle.Server {
	t.Helper()
	args := []string{"--replicaof", master.HostPort(), "--repl-diskless-sync-delay", "0"}
	s := startKillable(t, oracle.Ours(t), oracle.Options{TCP: true, Args: args})
	c := s.Client(t)
	oracle.Eventually(t, "a replica", func() bool { return c.Info(t, "master_link_status") == "up" })
	return s
}

// Failover and promotion in a group of a master, two replicas and a chained replica.
func TestReplicas(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	first, second := startReplica(t, master), startReplica(t, master)
	last := startReplica(t, first)
	p := open(t, last, "#/topology")
	p.sees("replica of " + first.Addr)
	p.sees("Healthy")
	p.checkViewports("topology")

	p.click("Fail over")
	p.sees("becomes the master, and " + master.Addr + " becomes its replica.")
	p.choose("dialog select", second.Addr)
	p.press("dialog .primary")
	p.sees("Done: " + second.Addr + " is the master.")
	c := master.Client(t)
	if role := c.Info(t, "role"); role != "slave" {
		t.Errorf("the old master is a %s", role)
	}
	p.click("Close")

	p.click("Change master")
	p.choose("dialog select[name=server]", last.Addr)
	p.sees("there will be two masters")
	p.press("dialog .danger")
	p.sees("Done.")
	if role := last.Client(t).Info(t, "role"); role != "master" {
		t.Errorf("the promoted server is a %s", role)
	}
}

// The master dies during a failover, and the user then promotes the replica.
func TestInterruptedFailover(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	replica := startReplica(t, master)
	p := open(t, replica, "#/topology")
	p.click("Fail over")
	p.sees("becomes the master, and " + master.Addr + " becomes its replica.")
	halt(t, replica)
	master.Client(t).Must(t, "SET", "greeting", "hello") // the replica is now behind
	// The failover must not time out before the master dies, however slow the browser is.
	p.eval(`{
		const fetch = window.fetch;
		window.fetch = (path, request) =>
			fetch(path, { ...request, body: request.body?.replace('"TIMEOUT","10000"', '"TIMEOUT","3600000"') });
	}; ''`)
	p.press("dialog .primary")
	p.sees("Writes are paused until the replica has caught up.")
	master.Kill()
	replica.Resume()
	p.sees(master.Addr + " stopped responding.")
	p.click("Close")
	p.click("Change master")
	p.choose("dialog select[name=server]", replica.Addr)
	p.press("dialog .danger")
	p.sees("Done.")
	if role := replica.Client(t).Info(t, "role"); role != "master" {
		t.Errorf("the replica is a %s", role)
	}
}

// A slow refresh that began before a failover says nothing about its outcome.
func TestFailoverDuringRefresh(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	replica := startReplica(t, master)
	p := open(t, replica, "#/topology")
	p.click("Fail over")
	p.sees("becomes the master, and " + master.Addr + " becomes its replica.")
	// Wait for the response to a refresh, and hold it back until well after FAILOVER has returned.
	p.eval(`new Promise((held) => {
		const fetch = window.fetch;
		const { promise: released, resolve: release } = Promise.withResolvers();
		window.fetch = async (path, request) => {
			const response = await fetch(path, request);
			if (request.body?.includes('"FAILOVER","TO"')) {
				setTimeout(release, 2000);
			} else if (request.body?.includes('["INFO"],["CLUSTER","NODES"]')) {
				await response.clone().text();
				held('');
				await released;
			}
			return response;
		};
	})`)
	p.press("dialog .primary")
	p.sees("Done: " + replica.Addr + " is the master.")
}

// halt freezes a server with SIGSTOP until it is resumed or the test ends.
func halt(t *testing.T, s *oracle.Server) {
	t.Helper()
	s.Pause(t)
	t.Cleanup(s.Resume)
}

// visitSentinels starts two Sentinels for master and opens their topology. setTimeouts sets their timeouts, in
// milliseconds. A timeout should be short only in the steps that wait for it, so that a busy machine cannot make it
// expire.
func visitSentinels(t *testing.T, master *oracle.Server) (p *page, setTimeouts func(downAfter, failover string)) {
	var sentinels []string
	var clients []*oracle.Client
	for range 2 {
		s := sentinel(t, "sentinel monitor main "+master.HostPort()+" 2\n")
		sentinels = append(sentinels, s.Addr)
		clients = append(clients, s.Client(t))
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("Sentinel %s:\n%s", s.Addr, s.Log.Tail())
			}
		})
	}
	setTimeouts = func(downAfter, failover string) {
		for _, c := range clients {
			c.Must(t, "SENTINEL", "SET", "main", "down-after-milliseconds", downAfter, "failover-timeout", failover)
		}
	}
	p = visit(t, start(t, "sentinel://"+strings.Join(sentinels, ",")+"/main")+"#/topology")
	p.sees("2 of 2 Sentinels must agree")
	p.sees("Healthy")
	return p, setTimeouts
}

// A manual Sentinel failover times out if the replica freezes before it has caught up.
func TestSentinelFailoverToFrozenReplica(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	replica := startReplica(t, master)
	p, setTimeouts := visitSentinels(t, master)

	// The Sentinels do not choose a frozen replica. A paused one still answers them, and makes the master wait.
	replica.Client(t).Must(t, "CLIENT", "PAUSE", "600000", "WRITE")
	c := master.Client(t)
	c.Must(t, "SET", "unreplicated", "value")
	p.click("Fail over")
	p.press("dialog .primary")
	oracle.Eventually(t, "the master waits for the replica", func() bool {
		return c.Info(t, "master_failover_state") == "waiting-for-sync"
	})
	halt(t, replica)
	setTimeouts("60000", "2000")
	p.sees(master.Addr + " is still the master")
	p.click("Close")
	replica.Resume()
	replica.Client(t).Must(t, "CLIENT", "UNPAUSE")
	p.sees("Healthy")
}

// A failover is not repeated on the new master if another one has happened while the dialog was open.
func TestOutdatedSentinelFailover(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	replica := startReplica(t, master)
	guard := sentinel(t, "sentinel monitor main "+master.HostPort()+" 1\n")
	p := visit(t, start(t, "sentinel://"+guard.Addr+"/main")+"#/topology")
	p.sees("1 of 1 Sentinels must agree")
	p.click("Fail over")
	p.sees("The Sentinels choose")
	c := guard.Client(t)
	c.AwaitAccepted(t, "NOGOODSLAVE", "SENTINEL", "FAILOVER", "main")
	oracle.AwaitPart(t, c, "address="+replica.Addr, "INFO", "sentinel")
	p.press("dialog .primary")
	p.sees("no longer name " + master.Addr)
}

// A manual Sentinel failover fails while the replica refuses to take over, and succeeds afterwards. An automatic
// failover follows when the new master dies.
func TestSentinelTopology(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	replica := startReplica(t, master)
	p, setTimeouts := visitSentinels(t, master)
	p.checkViewports("topology-sentinels")

	p.click("Fail over")
	p.sees("The Sentinels choose the most up-to-date replica")
	replica.Client(t).Must(t, "ACL", "SETUSER", "default", "-psync", "-slaveof", "-replicaof")
	setTimeouts("60000", "2000")
	// The Sentinel disconnects the master's clients. That may hit the request to its address, but not the one to the
	// configured server, which is the same.
	p.eval(`{
		const fetch = (window.realFetch = window.fetch);
		window.fetch = async (path, request) => {
			const response = await fetch(path, request);
			const i = path.endsWith('each') ? JSON.parse(request.body).nodes.indexOf('` + master.Addr + `') : -1;
			if (i < 0 || !response.ok) {
				return response;
			}
			const { nodes } = await response.json();
			return Response.json({ nodes: nodes.with(i, { error: 'EOF' }) });
		};
	}; ''`)
	p.press("dialog .primary")
	p.sees(master.Addr + " is still the master")
	p.sees("Healthy")
	p.eval(`window.fetch = window.realFetch; ''`)
	p.click("Close")
	replica.Client(t).Must(t, "ACL", "SETUSER", "default", "+psync", "+slaveof", "+replicaof")
	setTimeouts("60000", "60000")
	p.sees("Healthy")
	p.click("Fail over")
	p.press("dialog .primary")
	p.sees("Done: " + replica.Addr + " is the master.")
	if !strings.Contains(string(master.Client(t).Must(t, "INFO", "commandstats").Text), "cmdstat_failover:") {
		t.Error("the old master was not asked to hand over, and writes may be lost")
	}
	p.click("Close")
	p.sees("Healthy")

	replica.Kill()
	setTimeouts("1000", "2000")
	p.sees(replica.Addr + " is not responding.")
	p.sees(master.Addr + " is online")
	if role := master.Client(t).Info(t, "role"); role != "master" {
		t.Errorf("the replica is a %s", role)
	}
}

// A read-only user sees the diagram but no operations.
func TestReadOnlyTopology(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "ACL", "SETUSER", "reader", "on", ">pass", "~*", "+@read", "+@connection", "+@transaction", "+info")
	c.Must(t, "ACL", "SETUSER", "default", "off")
	p := open(t, s, "#/topology")
	p.fill("input[name=user]", "reader")
	p.fill("input[name=password]", "pass\r")
	p.sees("Healthy")
	if buttons := p.eval(`document.querySelector('.tools').textContent`); buttons != "" {
		t.Errorf("a reader is offered %s", buttons)
	}
}
