package config

import "math"

func (c *Config) replicationParams() []*Param {
	return []*Param{
		special("replicaof", Immutable|MultiArg, replicaofValue{c}).alias("slaveof"),
		optional("masteruser", Sensitive, &c.Masteruser).valkeyName("primaryuser"),
		secret("masterauth", Sensitive, &c.Masterauth).valkeyName("primaryauth"),
		optional("masterauth-file", Extra|Immutable, &c.MasterauthFile),
		yesNo("replica-serve-stale-data", 0, &c.ReplicaServeStaleData, true).alias("slave-serve-stale-data"),
		yesNo("replica-read-only", Debug, &c.ReplicaReadOnly, true).alias("slave-read-only"),
		yesNo("replica-ignore-maxmemory", 0, &c.ReplicaIgnoreMaxmemory, true).alias("slave-ignore-maxmemory"),
		yesNo("replica-lazy-flush", 0, &c.ReplicaLazyFlush, false).valkeyDefault("yes").alias("slave-lazy-flush"),
		integer("replica-priority", 0, &c.ReplicaPriority, 0, math.MaxInt32, 100).alias("slave-priority"),
		optional("replica-announce-ip", 0, &c.ReplicaAnnounceIp).alias("slave-announce-ip"),
		integer("replica-announce-port", 0, &c.ReplicaAnnouncePort, 0, 65535, 0).alias("slave-announce-port"),
		yesNo("replica-announced", 0, &c.ReplicaAnnounced, true),
		yesNo("replica-ignore-disk-write-errors", 0, &c.ReplicaIgnoreDiskWriteErrors, false),
		enum("propagation-error-behavior", 0,
			&c.PropagationErrorBehavior, propagationErrorNames, PropagationIgnore),
		yesNo("repl-diskless-sync", Debug, &c.ReplDisklessSync, true),
		integer("repl-diskless-sync-delay", 0, &c.ReplDisklessSyncDelay, 0, math.MaxInt32, 0),
		integer("repl-diskless-sync-max-replicas", 0, &c.ReplDisklessSyncMaxReplicas, 0, math.MaxInt32, 0),
		enum("repl-diskless-load", Debug|DenyLoading,
			&c.ReplDisklessLoad, disklessLoadNames, DisklessLoadDisabled),
		yesNo("repl-rdb-channel", Hidden|RedisOnly, &c.ReplRdbChannel, true),
		yesNo("dual-channel-replication-enabled", ValkeyOnly|Debug, &c.DualChannelReplicationEnabled, false),
		memorySize("replica-full-sync-buffer-limit", RedisOnly,
			&c.ReplicaFullSyncBufferLimit, 0, math.MaxInt64, 0),
		enum("repl-compression", Provisional, &c.ReplCompression, replCompressionNames, ReplCompressionNo),
		yesNo("repl-throttling-enabled", Provisional, &c.ReplThrottlingEnabled, false),
		yesNo("repl-mptcp", ValkeyOnly|Immutable, &c.ReplMptcp, false),
		yesNo("repl-disable-tcp-nodelay", 0, &c.ReplDisableTcpNodelay, false),
		integer("repl-timeout", 0, &c.ReplTimeout, 1, math.MaxInt32, 60),
		integer("repl-ping-replica-period", 0, &c.ReplPingReplicaPeriod, 1, math.MaxInt32, 10).
			alias("repl-ping-slave-period"),
		memorySize("repl-backlog-size", 0, &c.ReplBacklogSize, 1, math.MaxInt64, 1024*1024).valkeyDefault("10485760"),
		integer("repl-backlog-ttl", 0, &c.ReplBacklogTtl, 0, math.MaxInt64, 3600),
		yesNo("repl-hold-writes", Extra, &c.ReplHoldWrites, true),
		enum("repl-rollback-protection", Extra,
			&c.ReplRollbackProtection, rollbackProtectionNames, RollbackProtectionYes),
		integer("min-replicas-to-write", Group, &c.MinReplicasToWrite, 0, math.MaxInt32, 0).
			alias("min-slaves-to-write"),
		integer("min-replicas-max-lag", Group, &c.MinReplicasMaxLag, 0, math.MaxInt32, 10).alias("min-slaves-max-lag"),
	}
}

func (c *Config) clusterParams() []*Param {
	return []*Param{
		yesNo("cluster-enabled", Immutable, &c.ClusterEnabled, false),
		text("cluster-config-file", Immutable, &c.ClusterConfigFile, "nodes.conf"),
		integer("cluster-port", Immutable, &c.ClusterPort, 0, 65535, 0),
		integer("cluster-node-timeout", 0, &c.ClusterNodeTimeout, 0, math.MaxInt64, 15000),
		integer("cluster-replica-validity-factor", 0, &c.ClusterReplicaValidityFactor, 0, math.MaxInt32, 10).
			alias("cluster-slave-validity-factor"),
		integer("cluster-migration-barrier", 0, &c.ClusterMigrationBarrier, 0, math.MaxInt32, 1),
		yesNo("cluster-allow-replica-migration", 0, &c.ClusterAllowReplicaMigration, true),
		yesNo("cluster-require-full-coverage", 0, &c.ClusterRequireFullCoverage, true),
		yesNo("cluster-replica-no-failover", 0, &c.ClusterReplicaNoFailover, false).
			alias("cluster-slave-no-failover"),
		yesNo("cluster-allow-reads-when-down", 0, &c.ClusterAllowReadsWhenDown, false),
		yesNo("cluster-allow-pubsubshard-when-down", 0, &c.ClusterAllowPubsubshardWhenDown, true),
		size("cluster-link-sendbuf-limit", 0, &c.ClusterLinkSendbufLimit, 0, -1, 0),
		optional("cluster-announce-ip", 0, &c.ClusterAnnounceIp, checkAnnouncedIP),
		optional("cluster-announce-hostname", 0, &c.ClusterAnnounceHostname, checkHostname),
		integer("cluster-announce-port", 0, &c.ClusterAnnouncePort, 0, 65535, 0),
		integer("cluster-announce-tls-port", 0, &c.ClusterAnnounceTlsPort, 0, 65535, 0),
		integer("cluster-announce-bus-port", 0, &c.ClusterAnnounceBusPort, 0, 65535, 0),
		enum("cluster-preferred-endpoint-type", 0, &c.ClusterPreferredEndpointType, endpointNames, EndpointIP),
		optional("cluster-announce-human-nodename", 0, &c.ClusterAnnounceHumanNodename, checkNodename),
		optional("cluster-announce-client-ipv4", ValkeyOnly, &c.ClusterAnnounceClientIpv4, checkIPv4),
		optional("cluster-announce-client-ipv6", ValkeyOnly, &c.ClusterAnnounceClientIpv6, checkIPv6),
		integer("cluster-announce-client-port", ValkeyOnly, &c.ClusterAnnounceClientPort, 0, 65535, 0),
		integer("cluster-announce-client-tls-port", ValkeyOnly, &c.ClusterAnnounceClientTlsPort, 0, 65535, 0),
		integer("cluster-databases", ValkeyOnly|Immutable, &c.ClusterDatabases, 1, math.MaxInt32, 1),
		enum("cluster-config-save-behavior", ValkeyOnly,
			&c.ClusterConfigSaveBehavior, clusterConfigSaveNames, ClusterConfigSaveSync),
		integer("cluster-blacklist-ttl", ValkeyOnly, &c.ClusterBlacklistTtl, 0, math.MaxInt64, 60),
		integer("cluster-manual-failover-timeout", ValkeyOnly,
			&c.ClusterManualFailoverTimeout, 1, math.MaxInt32, 5000),
		integer("cluster-replica-priority", Provisional, &c.ClusterReplicaPriority, 0, math.MaxInt32, 0),
		enum("cluster-slot-stats-enabled", MultiArg, &c.ClusterSlotStatsEnabled, slotStatsNames, 0),
		integer("cluster-compatibility-sample-ratio", RedisOnly, &c.ClusterCompatibilitySampleRatio, 0, 100, 0),
		integer("cluster-ping-interval", Hidden, &c.ClusterPingInterval, 0, math.MaxInt64, 0),
		integer("cluster-message-gossip-perc", Hidden|ValkeyOnly, &c.ClusterMessageGossipPerc, 1, 100, 10),
	}
}

func (c *Config) slotMigrationParams() []*Param {
	return []*Param{
		memorySize("cluster-slot-migration-handoff-max-lag-bytes", RedisOnly,
			&c.ClusterSlotMigrationHandoffMaxLagBytes, 0, math.MaxInt64, 1024*1024),
		integer("cluster-slot-migration-write-pause-timeout", RedisOnly,
			&c.ClusterSlotMigrationWritePauseTimeout, 0, math.MaxInt64, 10000),
		integer("cluster-slot-migration-sync-buffer-drain-timeout", Hidden|RedisOnly,
			&c.ClusterSlotMigrationSyncBufferDrainTimeout, 0, math.MaxInt64, 60000),
		integer("cluster-slot-migration-max-archived-tasks", Hidden|RedisOnly,
			&c.ClusterSlotMigrationMaxArchivedTasks, 1, math.MaxInt32, 32),
		integer("cluster-slot-migration-log-max-len", ValkeyOnly,
			&c.ClusterSlotMigrationLogMaxLen, 0, math.MaxInt64, 1000),
		memorySize("slot-migration-max-failover-repl-bytes", ValkeyOnly,
			&c.SlotMigrationMaxFailoverReplBytes, -1, math.MaxInt64, 0),
	}
}
