package engine

import (
	"errors"

	"vermilion/internal/config"
)

// watchConfig registers what has to happen in the engine when parameters change. The functions run with the gate
// closed.
func (e *Engine) watchConfig() {
	cfg := e.Cfg
	cfg.OnChange(func() error {
		e.Space.ConfigChanged()
		return nil
	}, "maxmemory-policy")
	cfg.OnChange(func() error {
		for _, l := range e.Loops {
			l.loadConfig()
		}
		return nil
	}, "proto-max-bulk-len", "slowlog-log-slower-than", "latency-monitor-threshold", "commandlog-request-larger-than",
		"commandlog-reply-larger-than", "cluster-slot-stats-enabled")
	e.watchSlotStatsConfig()
	cfg.OnChange(func() error {
		e.ApplyExpiryMode()
		for _, l := range e.Loops {
			l.Worker.ImportSource = false
		}
		return nil
	}, "import-mode")
	cfg.OnChange(func() error {
		e.Diagnostics.SlowLog.Resize(cfg.SlowlogMaxLen)
		e.Diagnostics.LargeRequests.Resize(cfg.CommandlogLargeRequestMaxLen)
		e.Diagnostics.LargeReplies.Resize(cfg.CommandlogLargeReplyMaxLen)
		return nil
	}, "slowlog-max-len", "commandlog-large-request-max-len", "commandlog-large-reply-max-len")
	cfg.OnChange(func() error {
		e.Conditions.Set(HasMaxmemory, cfg.Maxmemory != 0)
		e.Cron.EvictPending.Store(true)
		return nil
	}, "maxmemory")
	cfg.OnChange(func() error {
		e.Conditions.Set(SamplesClusterChecks, samplesClusterChecks(cfg))
		return nil
	}, "cluster-compatibility-sample-ratio")
	cfg.OnChange(func() error {
		e.Users.SetPassword(cfg.Requirepass)
		return nil
	}, "requirepass")
	cfg.OnChange(func() error {
		e.ApplyAcceptLimits()
		return nil
	}, "maxclients", "maxclients-reserved", "priority-subnets", "protected-mode", "requirepass", "tls-auth-clients",
		"tls-auth-clients-user")
	cfg.OnChange(func() error {
		e.Users.SetAllChannels(cfg.AclPubsubDefault == config.PubsubAllChannels)
		return nil
	}, "acl-pubsub-default")
	cfg.OnChange(func() error {
		if e.Poll != nil {
			e.Poll.SetKeepAlive(cfg.TcpKeepalive)
			e.Poll.SetBurst(cfg.MaxNewConnectionsPerCycle)
		}
		return nil
	}, "tcp-keepalive", "max-new-connections-per-cycle")
	cfg.OnChange(func() error {
		e.ResetKeyUses(true)
		return nil
	}, "hotkeys-top-k", "hotkeys-sampling-percentage", "hotkeys-window-seconds")
	cfg.OnChange(func() error {
		e.ApplyWatchdog()
		return nil
	}, "watchdog-period")
	cfg.OnChange(func() error {
		// The loop that runs CONFIG SET looks at it when its batch is done.
		e.clientLimit = MemoryLimit(cfg, cfg.MaxmemoryClients)
		return nil
	}, "maxmemory-clients", "maxmemory")
	cfg.OnChange(func() error {
		e.Changes.Stream.Resize(cfg.ReplBacklogSize)
		return nil
	}, "repl-backlog-size")
	cfg.OnChange(func() error {
		e.ApplyExpiryMode()
		return nil
	}, "replica-read-only")
}

// watchSlotStatsConfig is the part of watchConfig about what is measured of slots and keys.
func (e *Engine) watchSlotStatsConfig() {
	cfg := e.Cfg
	cfg.OnChange(func() error {
		for _, l := range e.Loops {
			if fresh := newSlotCounter(cfg); fresh == nil || l.slots == nil { // else the counts go on
				l.slots = fresh
			}
		}
		return nil
	}, "cluster-slot-stats-enabled")
	measured := TracksKeyMemory(cfg)
	cfg.OnChange(func() error {
		if !measured && TracksKeyMemory(cfg) {
			return errors.New("memory tracking cannot be enabled at runtime")
		}
		measured = TracksKeyMemory(cfg)
		return nil
	}, "cluster-slot-stats-enabled", "key-memory-histograms")
}

// TracksKeyMemory says whether a parameter asks for the memory of keys. As in Redis that has to be so from the start.
func TracksKeyMemory(cfg *config.Config) bool {
	return cfg.KeyMemoryHistograms || cfg.ClusterSlotStatsEnabled&config.SlotStatsMem != 0
}
