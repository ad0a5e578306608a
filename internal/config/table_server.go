package config

import "math"

// protectedModeDefault is set to "no" by a linker flag in the build for the container image, as in the images of Redis
// and Valkey. There, all clients are remote, and other hosts reach the port only if it is published.
var protectedModeDefault = "yes"

func (c *Config) networkParams() []*Param {
	return []*Param{
		special("bind", MultiArg, bindValue{c}),
		optional("bind-source-addr", 0, &c.BindSourceAddr),
		integer("port", 0, &c.Port, 0, 65535, 6379),
		yesNo("protected-mode", 0, &c.ProtectedMode, protectedModeDefault != "no"),
		integer("tcp-backlog", Immutable, &c.TcpBacklog, 0, math.MaxInt32, 511),
		integer("tcp-keepalive", 0, &c.TcpKeepalive, 0, math.MaxInt32, 300),
		integer("timeout", Group, &c.Timeout, 0, math.MaxInt32, 0),
		optional("unixsocket", Immutable, &c.Unixsocket),
		octal("unixsocketperm", Immutable, &c.Unixsocketperm, 0, 0o777, 0),
		optional("unixsocketgroup", ValkeyOnly|Immutable, &c.Unixsocketgroup),
		unsigned("socket-mark-id", Immutable, &c.SocketMarkId, 0, math.MaxUint32, 0),
		yesNo("mptcp", ValkeyOnly|Immutable, &c.Mptcp, false),
		text("rdma-bind", ValkeyOnly, &c.RdmaBind, ""),
		integer("rdma-port", ValkeyOnly, &c.RdmaPort, 0, 65535, 0).check(checkRdmaPort),
		integer("rdma-rx-size", ValkeyOnly|Immutable, &c.RdmaRxSize, 64*1024, 16*1024*1024, 1024*1024),
		integer("rdma-completion-vector", ValkeyOnly|Immutable, &c.RdmaCompletionVector, -1, 1024, -1),
		integer("metrics-port", Extra, &c.MetricsPort, 0, 65535, 0),
		text("metrics-bind", Extra, &c.MetricsBind, "127.0.0.1"),
	}
}

func (c *Config) tlsParams() []*Param {
	return []*Param{
		integer("tls-port", 0, &c.TlsPort, 0, 65535, 0),
		optional("tls-cert-file", Volatile, &c.TlsCertFile),
		optional("tls-key-file", Volatile, &c.TlsKeyFile),
		optional("tls-key-file-pass", Sensitive, &c.TlsKeyFilePass),
		optional("tls-key-file-pass-file", Extra|Immutable, &c.TlsKeyFilePassFile),
		optional("tls-alt-cert-file", Provisional|Volatile, &c.TlsAltCertFile),
		optional("tls-alt-key-file", Provisional|Volatile, &c.TlsAltKeyFile),
		optional("tls-alt-key-file-pass", Provisional|Sensitive, &c.TlsAltKeyFilePass),
		optional("tls-alt-key-file-pass-file", Provisional|Immutable, &c.TlsAltKeyFilePassFile),
		optional("tls-client-cert-file", Volatile, &c.TlsClientCertFile),
		optional("tls-client-key-file", Volatile, &c.TlsClientKeyFile),
		optional("tls-client-key-file-pass", Sensitive, &c.TlsClientKeyFilePass),
		optional("tls-client-key-file-pass-file", Extra|Immutable, &c.TlsClientKeyFilePassFile),
		optional("tls-dh-params-file", Volatile, &c.TlsDhParamsFile),
		optional("tls-ca-cert-file", Volatile, &c.TlsCaCertFile),
		optional("tls-ca-cert-dir", Volatile, &c.TlsCaCertDir),
		enum("tls-auth-clients", 0, &c.TlsAuthClients, tlsAuthClientsNames, TLSAuthYes),
		enum("tls-auth-clients-user", 0, &c.TlsAuthClientsUser, tlsClientUserNames, TLSClientUserOff),
		integer("tls-auto-reload-interval", ValkeyOnly, &c.TlsAutoReloadInterval, 0, math.MaxInt32, 0),
		yesNo("tls-replication", 0, &c.TlsReplication, false),
		yesNo("tls-cluster", 0, &c.TlsCluster, false),
		optional("tls-protocols", 0, &c.TlsProtocols),
		optional("tls-ciphers", 0, &c.TlsCiphers),
		optional("tls-ciphersuites", 0, &c.TlsCiphersuites),
		optional("tls-groups", Provisional, &c.TlsGroups),
		optional("tls-expected-peer-name", Provisional, &c.TlsExpectedPeerName, checkPeerNames),
		yesNo("tls-prefer-server-ciphers", 0, &c.TlsPreferServerCiphers, false),
		yesNo("tls-session-caching", 0, &c.TlsSessionCaching, true),
		integer("tls-session-cache-size", 0, &c.TlsSessionCacheSize, 0, math.MaxInt32, 20*1024),
		integer("tls-session-cache-timeout", 0, &c.TlsSessionCacheTimeout, 0, math.MaxInt32, 300),
	}
}

func (c *Config) processParams() []*Param {
	return []*Param{
		enum("compatibility", Extra|Group, &c.Compatibility, compatibilityNames, RedisCompatible),
		yesNo("extended-redis-compatibility", ValkeyOnly|Group, &c.ExtendedRedisCompatibility, false),
		text("availability-zone", ValkeyOnly, &c.AvailabilityZone, ""),
		text("locale-collate", Group, &c.LocaleCollate, "", checkLocale),
		optional("hash-seed", ValkeyOnly|Immutable, &c.HashSeed, checkHashSeed),
		yesNo("daemonize", Immutable, &c.Daemonize, false),
		enum("supervised", Immutable, &c.Supervised, supervisedNames, SupervisedNo),
		optional("pidfile", Immutable, &c.Pidfile),
		yesNo("set-proc-title", Immutable, &c.SetProcTitle, true),
		text("proc-title-template", 0,
			&c.ProcTitleTemplate, "{title} {listen-addr} {server-mode}", c.checkTitleTemplate),
		yesNo("always-show-logo", Immutable, &c.AlwaysShowLogo, false),
		text("ignore-warnings", 0, &c.IgnoreWarnings, ""),
		enum("oom-score-adj", 0, &c.OomScoreAdj, oomScoreAdjNames, OomScoreAdjNo),
		special("oom-score-adj-values", MultiArg, oomValuesValue{c}),
		yesNo("disable-thp", Immutable, &c.DisableThp, true),
		optional("server-cpulist", Immutable, &c.ServerCpulist).alias("server_cpulist"),
		optional("bio-cpulist", Immutable, &c.BioCpulist).alias("bio_cpulist"),
		optional("aof-rewrite-cpulist", Immutable, &c.AofRewriteCpulist).alias("aof_rewrite_cpulist"),
		optional("bgsave-cpulist", Immutable, &c.BgsaveCpulist).alias("bgsave_cpulist"),
		enum("shutdown-on-sigint", MultiArg, &c.ShutdownOnSigint, shutdownNames, 0, checkShutdown),
		enum("shutdown-on-sigterm", MultiArg, &c.ShutdownOnSigterm, shutdownNames, 0, checkShutdown),
		integer("shutdown-timeout", 0, &c.ShutdownTimeout, 0, math.MaxInt32, 10),
		integer("databases", Immutable, &c.Databases, 1, math.MaxInt32, 16),
		integer("hz", 0, &c.Hz, 0, math.MaxInt32, 10),
		yesNo("dynamic-hz", RedisOnly, &c.DynamicHz, true),
		special("io-threads", Debug|Immutable, newIoThreads(c)),
		yesNo("io-threads-always-active", Hidden|ValkeyOnly, &c.IoThreadsAlwaysActive, false),
		integer("min-io-threads-avoid-copy-reply", Hidden|ValkeyOnly,
			&c.MinIoThreadsAvoidCopyReply, 0, math.MaxInt32, 7),
		integer("min-string-size-avoid-copy-reply", Hidden|ValkeyOnly,
			&c.MinStringSizeAvoidCopyReply, 0, math.MaxInt32, 16384),
		integer("min-string-size-avoid-copy-reply-threaded", Hidden|ValkeyOnly,
			&c.MinStringSizeAvoidCopyReplyThreaded, 0, math.MaxInt32, 65536),
		integer("lookahead", RedisOnly, &c.Lookahead, 1, math.MaxInt32, 16),
		integer("prefetch-batch-max-size", ValkeyOnly, &c.PrefetchBatchMaxSize, 0, 128, 16),
	}
}

func (c *Config) loggingParams() []*Param {
	return []*Param{
		enum("loglevel", 0, &c.Loglevel, loglevelNames, LogNotice),
		text("logfile", Immutable, &c.Logfile, ""),
		enum("log-format", ValkeyOnly, &c.LogFormat, logFormatNames, LogFormatLegacy),
		enum("log-timestamp-format", ValkeyOnly, &c.LogTimestampFormat, logTimestampNames, LogTimestampLegacy),
		yesNo("hide-user-data-from-log", 0, &c.HideUserDataFromLog, false).valkeyDefault("yes"),
		yesNo("syslog-enabled", Immutable, &c.SyslogEnabled, false),
		text("syslog-ident", Immutable, &c.SyslogIdent, "redis").valkeyDefault("valkey"),
		enum("syslog-facility", Immutable, &c.SyslogFacility, syslogFacilityNames, SyslogLocal0),
		yesNo("crash-log-enabled", 0, &c.CrashLogEnabled, true),
		yesNo("crash-memcheck-enabled", 0, &c.CrashMemcheckEnabled, true),
		yesNo("use-exit-on-panic", Hidden, &c.UseExitOnPanic, false),
		yesNo("enable-debug-assert", Hidden|ValkeyOnly|Immutable, &c.EnableDebugAssert, false),
		text("debug-context", Hidden|ValkeyOnly|Debug, &c.DebugContext, ""),
		integer("watchdog-period", Hidden, &c.WatchdogPeriod, 0, math.MaxInt32, 0),
		integer("latency-monitor-threshold", Group, &c.LatencyMonitorThreshold, 0, math.MaxInt64, 0),
		yesNo("latency-tracking", Group, &c.LatencyTracking, true),
		special("latency-tracking-info-percentiles", MultiArg|Group, percentilesValue{c}),
		yesNo("key-memory-histograms", RedisOnly, &c.KeyMemoryHistograms, false),
		yesNo("stream-stats", Provisional, &c.StreamStats, false),
		integer("hotkeys-top-k", Provisional|Group, &c.HotkeysTopK, 0, 1000, 0),
		integer("hotkeys-sampling-percentage", Provisional|Group, &c.HotkeysSamplingPercentage, 1, 100, 1),
		integer("hotkeys-window-seconds", Provisional|Group, &c.HotkeysWindowSeconds, 1, 300, 1),
	}
}

func (c *Config) commandLogParams() []*Param {
	return []*Param{
		integer("slowlog-log-slower-than", Group, &c.SlowlogLogSlowerThan, -1, math.MaxInt64, 10000).
			valkeyName("commandlog-execution-slower-than"),
		integer("slowlog-max-len", Group, &c.SlowlogMaxLen, 0, math.MaxInt64, 128).
			valkeyName("commandlog-slow-execution-max-len"),
		integer("slowlog-entry-max-argc", RedisOnly|Group, &c.SlowlogEntryMaxArgc, 2, math.MaxInt32, 32),
		integer("slowlog-entry-max-string-len", RedisOnly|Group, &c.SlowlogEntryMaxStringLen, 1, math.MaxInt64, 128),
		yesNo("off-cpu-tracking", Provisional|Group, &c.OffCpuTracking, false),
		integer("commandlog-request-larger-than", ValkeyOnly|Group,
			&c.CommandlogRequestLargerThan, -1, math.MaxInt64, 1024*1024),
		integer("commandlog-large-request-max-len", ValkeyOnly|Group,
			&c.CommandlogLargeRequestMaxLen, 0, math.MaxInt64, 128),
		integer("commandlog-reply-larger-than", ValkeyOnly|Group,
			&c.CommandlogReplyLargerThan, -1, math.MaxInt64, 1024*1024),
		integer("commandlog-large-reply-max-len", ValkeyOnly|Group,
			&c.CommandlogLargeReplyMaxLen, 0, math.MaxInt64, 128),
	}
}

func (c *Config) securityParams() []*Param {
	return []*Param{
		secret("requirepass", Sensitive|Group, &c.Requirepass),
		optional("requirepass-file", Extra|Immutable, &c.RequirepassFile),
		text("aclfile", Immutable, &c.Aclfile, ""),
		enum("acl-pubsub-default", Group, &c.AclPubsubDefault, aclPubsubNames, PubsubResetChannels),
		integer("acllog-max-len", 0, &c.AcllogMaxLen, 0, math.MaxInt64, 128),
		optional("audit-logfile", Extra|Immutable, &c.AuditLogfile),
		enum("enable-protected-configs", Immutable, &c.EnableProtectedConfigs, protectionNames, ProtectionNo),
		enum("enable-debug-command", Immutable, &c.EnableDebugCommand, protectionNames, ProtectionNo),
		enum("enable-module-command", Immutable, &c.EnableModuleCommand, protectionNames, ProtectionNo),
		yesNo("lua-enable-deprecated-api", Hidden|Immutable, &c.LuaEnableDeprecatedApi, false).
			valkeyName("lua-enable-insecure-api"),
	}
}

func (c *Config) clientsParams() []*Param {
	return []*Param{
		unsigned("maxclients", 0, &c.Maxclients, 1, math.MaxUint32, 10000),
		integer("auth-timeout", Extra, &c.AuthTimeout, 0, math.MaxInt32, 0),
		unsigned("maxclients-reserved", Provisional, &c.MaxclientsReserved, 0, math.MaxUint32, 0),
		text("priority-subnets", Provisional, &c.PrioritySubnets, "", checkSubnets),
		integer("priority-preemptive-poll-interval-us", Provisional,
			&c.PriorityPreemptivePollIntervalUs, 0, math.MaxInt32, 0),
		unsigned("max-new-connections-per-cycle", 0, &c.MaxNewConnectionsPerCycle, 1, 1000, 10),
		unsigned("max-new-tls-connections-per-cycle", 0, &c.MaxNewTlsConnectionsPerCycle, 1, 1000, 1),
		memoryOrPercent("maxmemory-clients", 0, &c.MaxmemoryClients, -100, math.MaxInt64, 0),
		special("client-output-buffer-limit", MultiArg|Group, outputLimitsValue{c}),
		size("client-query-buffer-limit", Debug|Group,
			&c.ClientQueryBufferLimit, 1024*1024, math.MaxInt64, 1024*1024*1024),
		memorySize("proto-max-bulk-len", Debug|Group, &c.ProtoMaxBulkLen, 1024*1024, math.MaxInt64, 512*1024*1024),
		unsigned("tracking-table-max-keys", Group, &c.TrackingTableMaxKeys, 0, math.MaxInt64, 1000000),
		integer("busy-reply-threshold", Group, &c.BusyReplyThreshold, 0, math.MaxInt64, 5000).alias("lua-time-limit"),
		special("notify-keyspace-events", Group, notifyValue{c}),
	}
}
