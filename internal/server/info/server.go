package info

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/version"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/observe/infotext"
)

func (o *Observer) infoServer(i *infotext.Writer) {
	o.describeServer(i, o.mode(), o.cfg.MainPort())
}

// mode returns the server mode. In a Raft group it depends on the client.
func (o *Observer) mode() string { return cmp.Or(o.clientMode, o.engine.Mode()) }

// describeServer writes the Server section.
func (o *Observer) describeServer(i *infotext.Writer, mode string, port int) {
	now := time.Now()
	uptime := int64(now.Sub(o.engine.Lifecycle.Started) / time.Second)
	modeField := "redis_mode"
	if o.cfg.Compatibility == config.ValkeyCompatible {
		modeField = o.infoValkey(i)
	} else {
		i.Word("redis_version", version.Redis)
	}
	i.Word("vermilion_version", version.Vermilion)
	build := version.Built()
	i.Word("redis_git_sha1", build.Commit)
	i.Word("redis_git_dirty", build.Modified)
	i.Word("redis_build_id", build.Time)
	i.Word(modeField, mode)
	i.Word("os", o.system)
	i.Num("arch_bits", strconv.IntSize)
	i.Word("monotonic_clock", "Go runtime")
	i.Word("multiplexing_api", multiplexing)
	i.Word("atomicvar_api", "sync-atomic")
	i.Word("gcc_version", "0.0.0")
	i.Num("process_id", int64(o.pid))
	i.Word("process_supervised", o.supervisor())
	i.Word("run_id", o.runID)
	i.Num("tcp_port", int64(port))
	i.Num("server_time_usec", now.UnixMicro())
	i.Num("uptime_in_seconds", uptime)
	i.Num("uptime_in_days", uptime/(24*3600))
	i.Num("hz", int64(o.cfg.Hz))
	i.Num("configured_hz", int64(o.cfg.Hz))
	i.Num("lru_clock", int64(keyspace.LRUClock(now.UnixMilli())))
	i.Word("executable", o.execPath)
	i.Word("config_file", o.cfg.ConfigFile)
	i.Word("config_overrides", strings.Join(o.cfg.Overridden, ","))
	i.Num("io_threads_active", infotext.Flag(o.engine.Poll.Sharing()))
	i.Num("event_loops_active", int64(o.engine.Poll.Active()))
	if o.cfg.Compatibility == config.ValkeyCompatible {
		i.Word("availability_zone", o.cfg.AvailabilityZone)
	}
	o.engine.Ports.Listeners(i.Word)
	if until := o.engine.Lifecycle.ShutdownDeadline.Load(); until != 0 {
		i.Num("shutdown_in_milliseconds", until-now.UnixMilli())
	}
}

// infoValkey writes Valkey's version fields and returns the name of the mode field.
func (o *Observer) infoValkey(i *infotext.Writer) (mode string) {
	i.Word("redis_version", version.ValkeyRedis)
	i.Word("server_name", "valkey")
	i.Word("valkey_version", version.Valkey)
	i.Word("valkey_release_stage", "ga")
	if o.cfg.ExtendedRedisCompatibility {
		return "redis_mode"
	}
	return "server_mode"
}

// infoTLS writes the serial numbers and remaining lifetimes of the certificates in use.
func (o *Observer) infoTLS(i *infotext.Writer) {
	certificates := o.engine.Ports.Certificates()
	for n, kind := range []string{"server", "client", "ca"} {
		serial, left := "none", int64(0)
		if c := certificates[n]; c != nil {
			serial = fmt.Sprintf("%X", c.SerialNumber.Bytes())
			left = max(0, int64(time.Until(c.NotAfter)/time.Second))
		}
		i.Word("tls_"+kind+"_cert_serial", serial)
		i.Num("tls_"+kind+"_cert_expires_in_seconds", left)
	}
}

// supervisor returns the value of process_supervised.
func (o *Observer) supervisor() string {
	switch o.cfg.Supervised {
	case config.SupervisedSystemd:
		return "systemd"
	case config.SupervisedUpstart:
		return "upstart"
	case config.SupervisedAuto:
		if os.Getenv("NOTIFY_SOCKET") != "" {
			return "systemd"
		}
	}
	return "no"
}

// infoThreads writes the load of each event loop.
func (o *Observer) infoThreads(i *infotext.Writer) {
	for n, l := range o.census.loops {
		i.Row("io_thread_", n, []string{"clients", "reads", "writes"},
			l.clients, l.reads, int64(o.engine.Poll.Loops()[n].Stats().Writes))
	}
}

// connectedClients returns the number of connections other than those of replicas and nodes. It needs a census.
func (o *Observer) connectedClients() int64 {
	return int64(o.census.sessions - o.census.clients.internal - o.replicas.CountWithBackups())
}

func (o *Observer) infoClients(i *infotext.Writer) {
	counts := &o.census.clients
	awaited, awaitedOnDelete, watched := o.space.CountAwaitedKeys(i.Worker)
	i.Num("connected_clients", o.connectedClients())
	if o.cfg.PrioritySubnets != "" {
		i.Num("connected_priority_clients", o.engine.Ports.Preferred.Load())
	}
	i.Num("cluster_connections", o.membership.ClusterConnections()+int64(counts.internal))
	i.Num("maxclients", int64(o.cfg.Maxclients))
	i.Num("client_recent_max_input_buffer", int64(counts.maxInput))
	i.Num("client_recent_max_output_buffer", int64(counts.maxOutput))
	i.Num("blocked_clients", int64(counts.blocked))
	i.Num("tracking_clients", o.tracking.Clients.Load())
	i.Num("pubsub_clients", int64(counts.subscribers))
	i.Num("watching_clients", int64(counts.watchers))
	i.Num("clients_in_timeout_table", int64(counts.timed))
	i.Num("active_clients", int64(counts.active))
	i.Num("total_watched_keys", int64(watched))
	i.Num("total_blocking_keys", int64(awaited))
	i.Num("total_blocking_keys_on_nokey", int64(awaitedOnDelete))
	if o.cfg.Compatibility == config.ValkeyCompatible {
		why, what, ms := o.engine.DescribePause(time.Now().UnixMilli())
		i.Word("paused_reason", why)
		i.Word("paused_actions", what)
		i.Num("paused_timeout_milliseconds", ms)
	}
}

func (o *Observer) infoPersistence(i *infotext.Writer) {
	log := o.persist.AOFState()
	if o.group != nil {
		log = o.group.LogState()
	}
	o.persist.InfoPersistence(i, o.census.changes, log)
}

func (o *Observer) infoReplication(i *infotext.Writer) {
	if o.engine.IsReplica() {
		i.Word("role", "slave")
		o.master.InfoReplica(i)
	} else {
		i.Word("role", "master")
	}
	o.replicas.InfoReplicas(i)
	o.replicas.InfoStream(i)
}

func (o *Observer) infoCPU(i *infotext.Writer) {
	times := cpuTimes()
	if main := o.engine.Poll.Loops()[0].CPUTime(); main != 0 {
		times = append(times, times[0].splitLike("_main_thread", main))
	}
	for _, u := range times {
		i.Seconds("used_cpu_sys"+u.suffix, u.sys)
		i.Seconds("used_cpu_user"+u.suffix, u.user)
	}
	if o.cfg.Compatibility != config.ValkeyCompatible {
		return
	}
	for n, l := range o.engine.Poll.Loops() {
		name := "used_active_time_main_thread"
		if n != 0 {
			name = fmt.Sprintf("used_active_time_io_thread_%d", n)
		}
		i.Seconds(name, l.CPUTime())
	}
}

// cpuTime is the CPU time of the process, its children or a thread. suffix is appended to the INFO field names.
type cpuTime struct {
	suffix    string
	sys, user time.Duration
}

// splitLike splits a thread's total CPU time into system and user time in the same proportion as t. This is an
// estimate, because only the thread itself can get its exact split from the kernel.
func (t cpuTime) splitLike(suffix string, total time.Duration) cpuTime {
	sys := time.Duration(float64(total) * float64(t.sys) / float64(max(1, t.sys+t.user)))
	return cpuTime{suffix, sys, total - sys}
}

func (o *Observer) infoCluster(i *infotext.Writer) {
	i.Num("cluster_enabled", infotext.Flag(o.mode() == "cluster"))
	if o.cfg.RaftCluster != "" {
		i.Num("cluster_durable", 1)
	}
}
