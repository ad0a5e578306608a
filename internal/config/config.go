package config

import "vermilion/internal/base/collation"

// Config holds the current value of every parameter. Each field is named after its parameter (maxmemory-policy is
// MaxmemoryPolicy); docs/reference/configuration.md describes them in full. Use Defaults or Load to create a Config.
//
// Fields are written only by Load, before the server starts, and by Set, while the gate (the global big-reader lock) is
// held exclusively. Event loops can therefore read them without locks or atomics.
type Config struct {
	// Results of Load other than parameters.

	ConfigFile string // absolute path of the configuration file; empty for none
	// the parameters that the command line or standard input sets, so that the file has no effect on them
	Overridden []string
	// the command line for restarting the server, with the configuration file's path made absolute
	ExecArgv   []string
	Sentinel   bool        // started as a Sentinel, through the program name or --sentinel
	Directives []Directive // sentinel, user, loadmodule, rename-command and module lines, in order
	Host       Host        // access to the process environment

	// AutoIoThreads is the number of event loops to use when io-threads is not set. It is 1 until package daemon sets
	// it, before the server starts.
	AutoIoThreads int

	capacity     int64 // see SetCapacity
	nearCapacity bool

	// Collation is the sort order of SORT ... ALPHA, or nil for byte order. See LoadCollation.
	Collation *collation.Order

	// Network.

	Bind                 []string // addresses to listen on; a leading '-' marks an optional address
	BindSourceAddr       string   // local address of outgoing connections; empty lets the system choose
	Port                 int      // TCP port; 0 disables TCP
	ProtectedMode        bool     // refuse remote clients while no password is set
	TcpBacklog           int      // length of the listen queue
	TcpKeepalive         int      // seconds between keepalive probes; 0 disables them
	Timeout              int      // seconds after which an idle client is closed; 0 for never
	Unixsocket           string   // path of the unix socket; empty for none
	Unixsocketperm       int      // mode bits of the unix socket; 0 leaves them to the umask
	Unixsocketgroup      string   // group that owns the unix socket; empty for the process's group
	SocketMarkId         int      // mark (SO_MARK or the like) of listening sockets; 0 for none
	Mptcp                bool     // listen with Multipath TCP
	RdmaBind             string   // addresses to listen on with RDMA; empty for none
	RdmaPort             int      // port for RDMA; 0 for none
	RdmaRxSize           int      // bytes of the receive buffer of an RDMA connection
	RdmaCompletionVector int      // interrupt vector for RDMA; -1 for any
	MetricsPort          int      // HTTP port for Prometheus; 0 disables it
	MetricsBind          string   // address for MetricsPort; empty for all addresses

	// TLS.

	TlsPort                  int            // TLS port; 0 for none
	TlsCertFile              string         // server certificate, PEM
	TlsKeyFile               string         // private key of TlsCertFile, PEM
	TlsKeyFilePass           string         // passphrase of TlsKeyFile
	TlsKeyFilePassFile       string         // file with TlsKeyFilePass; empty for none
	TlsAltCertFile           string         // second server certificate with another key type, PEM; empty for none
	TlsAltKeyFile            string         // private key of TlsAltCertFile
	TlsAltKeyFilePass        string         // passphrase of TlsAltKeyFile
	TlsAltKeyFilePassFile    string         // file with TlsAltKeyFilePass; empty for none
	TlsClientCertFile        string         // certificate for outgoing connections; empty for TlsCertFile
	TlsClientKeyFile         string         // private key of TlsClientCertFile
	TlsClientKeyFilePass     string         // passphrase of TlsClientKeyFile
	TlsClientKeyFilePassFile string         // file with TlsClientKeyFilePass; empty for none
	TlsDhParamsFile          string         // Diffie-Hellman parameters; no effect, since Go's TLS lacks DHE
	TlsCaCertFile            string         // file of trusted CA certificates
	TlsCaCertDir             string         // directory of trusted CA certificates
	TlsAuthClients           TLSAuthClients // whether clients must present a certificate
	TlsAuthClientsUser       TLSClientUser  // which field of a client's certificate names its user
	TlsAutoReloadInterval    int            // seconds between checks for changed certificate files; 0 for never
	TlsReplication           bool           // use TLS for replication
	TlsCluster               bool           // use TLS on the cluster bus
	TlsProtocols             string         // enabled versions, space-separated; empty for the defaults
	TlsCiphers               string         // ciphers up to TLS 1.2, OpenSSL's notation
	TlsCiphersuites          string         // ciphers of TLS 1.3
	TlsGroups                string         // key exchange groups, colon-separated; empty for the defaults
	TlsExpectedPeerName      string         // space-separated; the certificate of another server must have one of them
	TlsPreferServerCiphers   bool           // prefer the server's cipher order
	TlsSessionCaching        bool           // allow resumed sessions
	TlsSessionCacheSize      int            // number of cached sessions; 0 for no limit
	TlsSessionCacheTimeout   int            // seconds a session is kept

	// Process.

	Compatibility                       Compatibility // which server to imitate where Redis and Valkey differ
	ExtendedRedisCompatibility          bool          // in Valkey mode, still report the server name as Redis
	AvailabilityZone                    string        // zone name reported to clients
	LocaleCollate                       string        // locale that orders SORT ... ALPHA; empty for the environment's
	HashSeed                            string        // seed of the hash function; empty for a random one
	Daemonize                           bool          // detach from the terminal
	Supervised                          Supervised    // the process supervisor to notify of readiness
	Pidfile                             string        // path of the PID file; empty for none
	SetProcTitle                        bool          // show state in the process title
	ProcTitleTemplate                   string        // template of the process title
	AlwaysShowLogo                      bool          // print the logo even if the log is not a terminal
	IgnoreWarnings                      string        // names of start-up warnings that must not stop the server
	OomScoreAdj                         OomScoreAdj   // whether the kernel's out-of-memory score is set, and how
	OomScoreAdjValues                   [3]int        // OOM scores for a master, a replica and a child process
	DisableThp                          bool          // switch transparent huge pages off for the process
	ServerCpulist                       string        // CPUs of the main threads
	BioCpulist                          string        // CPUs of the background threads
	AofRewriteCpulist                   string        // CPUs of an AOF rewrite
	BgsaveCpulist                       string        // CPUs of a background save
	ShutdownOnSigint                    ShutdownFlags // SHUTDOWN options applied on SIGINT
	ShutdownOnSigterm                   ShutdownFlags // SHUTDOWN options applied on SIGTERM
	ShutdownTimeout                     int           // seconds a shutdown waits for replicas
	Databases                           int           // number of databases
	Hz                                  int           // cron runs per second, clamped to 1..500
	DynamicHz                           bool          // raise hz with the number of clients
	IoThreads                           int           // most event loops; 0 = automatic, see AutoIoThreads
	IoThreadsAlwaysActive               bool          // use all event loops regardless of load
	MinIoThreadsAvoidCopyReply          int           // minimum thread count for zero-copy replies
	MinStringSizeAvoidCopyReply         int           // minimum value size for zero-copy replies, one thread
	MinStringSizeAvoidCopyReplyThreaded int           // minimum value size for zero-copy replies, several threads
	Lookahead                           int           // pipelined commands parsed ahead of execution
	PrefetchBatchMaxSize                int           // commands whose keys are prefetched together

	// Logging and diagnostics.

	Loglevel                       Loglevel       // minimum level that is logged
	Logfile                        string         // path of the log; empty for standard output
	LogFormat                      LogFormat      // format of log lines
	LogTimestampFormat             LogTimestamp   // format of log timestamps
	HideUserDataFromLog            bool           // keep keys, values and names of clients out of the log
	SyslogEnabled                  bool           // log to syslog as well
	SyslogIdent                    string         // name used in syslog
	SyslogFacility                 SyslogFacility // syslog facility
	CrashLogEnabled                bool           // write a report when the process crashes
	CrashMemcheckEnabled           bool           // no effect
	UseExitOnPanic                 bool           // exit instead of aborting on a failed invariant
	EnableDebugAssert              bool           // enable expensive invariant checks
	DebugContext                   string         // free text included in crash reports
	WatchdogPeriod                 int            // ms after which a stuck event loop is reported; 0 for never
	SlowlogLogSlowerThan           int64          // slow log threshold in µs; -1 logs nothing, 0 everything
	SlowlogMaxLen                  int            // maximum entries in the slow log
	SlowlogEntryMaxArgc            int            // maximum arguments stored per entry
	SlowlogEntryMaxStringLen       int            // maximum bytes stored per argument
	OffCpuTracking                 bool           // measure the CPU time of slow commands
	CommandlogRequestLargerThan    int64          // large request threshold in bytes; -1 logs nothing
	CommandlogLargeRequestMaxLen   int            // maximum entries in the large request log
	CommandlogReplyLargerThan      int64          // large reply threshold in bytes; -1 logs nothing
	CommandlogLargeReplyMaxLen     int            // maximum entries in the large reply log
	LatencyMonitorThreshold        int64          // latency monitor threshold in ms; 0 disables it
	LatencyTracking                bool           // keep latency histograms per command
	LatencyTrackingInfoPercentiles []float64      // percentiles that INFO latencystats shows, 0..100
	KeyMemoryHistograms            bool           // keep histograms of memory use per key
	StreamStats                    bool           // keep size histograms of streams and consumer groups
	HotkeysTopK                    int            // number of hot keys tracked continuously; 0 for none
	HotkeysSamplingPercentage      int            // percentage of key accesses sampled for hot keys
	HotkeysWindowSeconds           int            // length of a hot key sampling window

	// Security.

	Requirepass            string           // password of the default user; empty for none
	RequirepassFile        string           // file with Requirepass; empty for none
	Aclfile                string           // ACL file; empty if users are in the configuration file
	AclPubsubDefault       AclPubsubDefault // channels that a new user may use
	AcllogMaxLen           int              // maximum entries in ACL LOG
	AuditLogfile           string           // path of the audit log; empty for none
	EnableProtectedConfigs Protection       // which clients may set protected parameters
	EnableDebugCommand     Protection       // which clients may use DEBUG
	EnableModuleCommand    Protection       // which clients may use MODULE
	LuaEnableDeprecatedApi bool             // let scripts use functions such as newproxy and setfenv

	// Clients and scripts.

	Maxclients  int // maximum number of clients
	AuthTimeout int // seconds within which a connection must authenticate; 0 for no limit
	// limit on all client buffers in bytes; -n means n% of maxmemory; 0 for no limit
	MaxmemoryClients        int64
	ClientOutputBufferLimit [ClientClasses]OutputBufferLimit // limits of pending replies, by ClientClass
	ClientQueryBufferLimit  int                              // maximum bytes of unparsed input
	ProtoMaxBulkLen         int                              // maximum bytes of one argument
	TrackingTableMaxKeys    int                              // maximum keys in the tracking table; 0 for no limit
	// ms a script runs before other clients get BUSY; 0 for never
	BusyReplyThreshold   int64
	NotifyKeyspaceEvents NotifyFlags // classes of keyspace events that are published

	// Connections.

	MaxclientsReserved               int    // connections within Maxclients reserved for PrioritySubnets
	PrioritySubnets                  string // networks of priority clients, space- or comma-separated
	PriorityPreemptivePollIntervalUs int    // µs between polls of replica and cluster connections
	MaxNewConnectionsPerCycle        int    // connections accepted per event loop iteration
	MaxNewTlsConnectionsPerCycle     int    // TLS connections accepted per event loop iteration

	// Memory and eviction.

	Maxmemory                 uint64         // memory limit in bytes; 0 for no limit
	MaxmemoryPolicy           EvictionPolicy // which keys to evict at the limit
	CacheDatabases            DatabaseList   // if not empty, only these databases lose keys to eviction
	CachePolicy               EvictionPolicy // which of their keys to evict
	MaxmemorySamples          int            // keys sampled per eviction
	MaxmemoryEvictionTenacity int            // how much time eviction may take
	// limit on cached EVAL scripts in bytes; -n means n% of maxmemory; 0 for no limit
	MaxmemoryScripts              int64
	LfuLogFactor                  int   // how slowly the LFU counter grows
	LfuDecayTime                  int   // minutes after which the LFU counter is decremented; 0 for never
	ActiveExpireEffort            int   // effort spent on active expiration
	LazyexpireNestedArbitraryKeys bool  // commands such as SCAN may delete expired keys inside a script or transaction
	ImportMode                    bool  // keep expired keys during a data import
	Activerehashing               bool  // no effect; tables grow by linear hashing
	JemallocBgThread              bool  // no effect; jemalloc is not used
	LazyfreeLazyEviction          bool  // free evicted values in the background
	LazyfreeLazyExpire            bool  // free expired values in the background
	LazyfreeLazyServerDel         bool  // free overwritten values in the background
	LazyfreeLazyUserDel           bool  // DEL acts as UNLINK
	LazyfreeLazyUserFlush         bool  // FLUSHALL acts as FLUSHALL ASYNC
	Activedefrag                  bool  // ignored: defragmentation is always on
	ActiveDefragIgnoreBytes       int64 // minimum wasted bytes to start defragmentation
	ActiveDefragThresholdLower    int   // fragmentation percentage to start defragmentation
	ActiveDefragThresholdUpper    int   // fragmentation percentage for maximum effort
	ActiveDefragCycleMin          int   // minimum effort, in percent of CPU
	ActiveDefragCycleMax          int   // maximum effort, in percent of CPU
	ActiveDefragMaxScanFields     int   // values with more fields are scanned incrementally
	ActiveDefragCycleUs           int   // µs that one step of defragmentation takes
	ValueCompression              bool  // compress idle values, and others when memory is short
	ValueCompressionIdleSeconds   int   // seconds without an access after which a value is idle
	ValueCompressionEager         bool  // compress every value as soon as it is written, for tests

	// The tier, which keeps values on disk.

	TierDir     string // directory for the values that do not fit in maxmemory; empty for none
	TierMaxSize int64  // maximum bytes that those values take on disk
	TierEager   bool   // spill every value as soon as it is written, for tests

	// Encodings.

	HashMaxListpackEntries int // maximum fields of a listpack hash
	HashMaxListpackValue   int // maximum bytes per field or value of a listpack hash
	// minimum fields for a hash to share its field names through a template; 0 for never
	HashMinTemplateEntries                  int
	HashMaxTemplateEntries                  int // maximum fields for a hash to use a template; 0 for no limit
	HashRdbLoadMinTemplateEntries           int // replaces HashMinTemplateEntries while an older RDB file is loaded
	HashRdbLoadMaxTemplateEntries           int // replaces HashMaxTemplateEntries while an older RDB file is loaded
	HashRdbLoadTemplateDisassemblyThreshold int // minimum hashes per template to keep the template after loading
	ListMaxListpackSize                     int // elements of a list node, or -1..-5 = 4..64 KiB
	// uncompressed nodes at each end of a list; 0 disables compression
	ListCompressDepth                int
	SetMaxIntsetEntries              int       // maximum members of an intset
	SetMaxListpackEntries            int       // maximum members of a listpack set
	SetMaxListpackValue              int       // maximum bytes per member of a listpack set
	ZsetMaxListpackEntries           int       // maximum members of a listpack sorted set
	ZsetMaxListpackValue             int       // maximum bytes per member of a listpack sorted set
	HllSparseMaxBytes                int       // maximum bytes of a sparse HyperLogLog
	StreamNodeMaxBytes               int       // maximum bytes per stream node; 0 for no limit
	StreamNodeMaxEntries             int64     // maximum entries per stream node; 0 for no limit
	StreamIdmpDuration               int       // seconds that a stream retains idempotent IDs
	StreamIdmpMaxsize                int       // idempotent IDs retained per producer
	ArraySliceSize                   int       // elements per array slice, a power of two
	ArraySparseKmax                  int       // maximum elements of a sparse slice
	ArraySparseKmin                  int       // elements below which a dense slice becomes sparse
	BitmapDefaultRoaring             bool      // new bitmaps are compressed
	JsonAutoCreateDeepPaths          DeepPaths // JSON writes create the missing objects on their path
	JsonLegacyRdbDepthLimit          bool      // limit the depth of loaded documents to 128
	ClockOffset                      int       // seconds added to the system clock, for tests
	StripeMaxSize                    int64     // maximum bytes of data in a stripe; see package keyspace
	VsetForceSingleThreadedExecution bool      // vector sets use one thread only
	BfErrorRate                      float64   // default error rate of a Bloom filter
	BfInitialSize                    int64     // default capacity of a Bloom filter
	BfExpansionFactor                int64     // default expansion of a Bloom filter; 0 for one that does not grow
	CfBucketSize                     int64     // default slots per bucket of a cuckoo filter
	CfInitialSize                    int64     // default capacity of a cuckoo filter
	CfMaxIterations                  int64     // default number of fingerprints that an insertion may move
	CfExpansionFactor                int64     // default expansion of a cuckoo filter; 0 for one that does not grow
	CfMaxExpansions                  int64     // sub-filters at which a cuckoo filter refuses further items
	SearchDefaultDialect             int       // dialect of queries without DIALECT
	SearchPrintProfileClock          bool      // FT.PROFILE reports timings
	SearchDefaultScorer              Scorer    // scorer of queries without SCORER
	SearchTimeout                    int       // query timeout in ms; 0 for none
	SearchOnTimeout                  OnTimeout // reply to a query that times out
	SearchOnOom                      OnOOM     // reply to a query while maxmemory is exceeded
	SearchMinPrefix                  int       // minimum bytes of a prefix query
	SearchMaxPrefixExpansions        int       // maximum terms that a prefix expands to
	SearchMaxSearchResults           int       // maximum documents per FT.SEARCH reply
	SearchMaxAggregateResults        int       // maximum rows per FT.AGGREGATE reply
	SearchMinStemLen                 int       // minimum bytes of a stemmed word, for new indexes
	SearchMinPhoneticTermLen         int       // minimum bytes of a word with a phonetic code, for new indexes
	SearchMultiTextSlop              int       // position gap between the values of a multi-value text field
	SearchBm25stdTanhFactor          int       // divisor of the BM25STD.TANH scorer
	SearchCursorMaxIdle              int       // ms after which an idle cursor is deleted
	SearchIndexCursorLimit           int       // maximum cursors per index
	// starts no threads; affects only the result count in RESP2 replies of FT.AGGREGATE
	SearchWorkers  int
	SearchFrisoIni string // ignored
	SearchExtLoad  string // must be empty

	// RediSearch parameters that are accepted but have no effect. See unusedNumbers.
	SearchUnused         [len(unusedNumbers)]int
	SearchUnusedSwitches [len(unusedSwitches)]bool

	// Time series.

	TsCompactionPolicy  []Compaction // rules for a series that TS.ADD, TS.INCRBY or TS.DECRBY creates
	TsRetentionPolicy   int64        // default RETENTION of a new series, in ms
	TsChunkSizeBytes    int          // default CHUNK_SIZE of a new series
	TsDuplicatePolicy   string       // default DUPLICATE_POLICY of a new series
	TsEncoding          string       // ENCODING of the series that ts-compaction-policy creates
	TsIgnoreMaxTimeDiff int64        // default first argument of IGNORE for a new series, in ms
	TsIgnoreMaxValDiff  float64      // default second argument of IGNORE for a new series
	TsNumThreads        int          // no effect
	TsLibmrProtocol     string       // no effect

	// Snapshots.

	Save                    []SavePoint     // conditions for automatic background saves; empty for none
	Dbfilename              string          // name of the RDB file in dir
	RdbVersion              int             // RDB version to write: 10 to 14, 80 for Valkey's, 0 for auto
	Rdbcompression          bool            // compress strings in RDB files
	Journal                 bool            // log the writes since the last snapshot
	Rdbchecksum             bool            // write and check the checksum of RDB files
	RdbSkipInvalidKeys      bool            // skip invalid keys when loading a file
	RdbVersionCheck         RdbVersionCheck // whether to try loading RDB files of newer versions
	RdbSaveIncrementalFsync bool            // fsync an RDB file incrementally while writing it
	// delete the RDB files created for replication when persistence is off
	RdbDelSyncFiles                   bool
	RdbKeySaveDelay                   int          // µs to sleep per saved key, for tests; -n means 1 µs per n keys
	KeyLoadDelay                      int          // µs to sleep per loaded key, for tests; -n means 1 µs per n keys
	LoadingProcessEventsIntervalBytes int64        // bytes loaded between polls for client requests
	StopWritesOnBgsaveError           bool         // refuse writes after a failed background save
	SanitizeDumpPayload               SanitizeDump // deep checks of RDB and RESTORE payloads
	Backupdirname                     string       // directory of BACKUP's files, in dir
	BackupSealedTtl                   int          // seconds that a sealed backup is kept; 0 for no limit
	PreloadFile                       string       // file to load at startup instead of the files in dir

	// Valkey's choice between kinds of snapshots. They never fork here.
	ForklessInfrastructureEnabled bool
	ForklessPolicy                string

	// Append only file.

	Appendonly                 bool        // log every write
	Appendfilename             string      // base name of the AOF files
	Appenddirname              string      // directory of the AOF's files, in dir
	Appendfsync                FsyncPolicy // when the AOF is synced
	NoAppendfsyncOnRewrite     bool        // do not sync while a save or rewrite runs
	AutoAofRewritePercentage   int         // growth in percent that triggers a rewrite; 0 for never
	AutoAofRewriteMinSize      int64       // minimum AOF size for an automatic rewrite
	AofLoadTruncated           bool        // load a truncated AOF
	AofLoadCorruptTailMaxSize  int64       // maximum bytes of a corrupt tail to truncate on load; 0 for none
	AofUseRdbPreamble          bool        // a rewritten AOF starts with an RDB preamble
	AofTimestampEnabled        bool        // write time annotations
	AofRewriteIncrementalFsync bool        // fsync a rewritten AOF incrementally
	AofDisableAutoGc           bool        // keep replaced AOF files

	// Replication.

	Replicaof              Master // the master; Host is empty on a master
	Masteruser             string // user to authenticate with at the master; empty for the default one
	Masterauth             string // password for the master; empty for none
	MasterauthFile         string // file with Masterauth; empty for none
	ReplicaServeStaleData  bool   // answer while the link to the master is down
	ReplicaReadOnly        bool   // refuse writes on a replica
	ReplicaIgnoreMaxmemory bool   // a replica leaves eviction to its master
	ReplicaLazyFlush       bool   // empty the old data in the background before a full sync
	ReplicaPriority        int    // rank in Sentinel's failover choice, lower first; 0 for never
	// address announced to the master; empty for the connection's address
	ReplicaAnnounceIp             string
	ReplicaAnnouncePort           int              // port announced to the master; 0 for the listening port
	ReplicaAnnounced              bool             // show this replica to Sentinel
	ReplicaIgnoreDiskWriteErrors  bool             // a replica continues after disk write errors
	PropagationErrorBehavior      PropagationError // what a replica or AOF load does with a command that fails
	ReplDisklessSync              bool             // send a snapshot without a file
	ReplDisklessSyncDelay         int              // seconds to wait for more replicas before a diskless sync
	ReplDisklessSyncMaxReplicas   int              // start a diskless sync once this many replicas wait; 0 for no limit
	ReplDisklessLoad              DisklessLoad     // load a snapshot without a file
	ReplRdbChannel                bool             // use dual-channel replication with a Redis master
	DualChannelReplicationEnabled bool             // use dual-channel replication with a Valkey master
	// bytes buffered during a dual-channel sync; 0 for the output buffer limit
	ReplicaFullSyncBufferLimit int64
	ReplCompression            ReplCompression    // compression of the replication stream
	ReplThrottlingEnabled      bool               // slow writes down when replicas do not keep up
	ReplMptcp                  bool               // connect to the master with Multipath TCP
	ReplDisableTcpNodelay      bool               // enable Nagle's algorithm on replication links
	ReplTimeout                int                // seconds of inactivity after which the link is closed
	ReplPingReplicaPeriod      int                // seconds between a master's pings
	ReplBacklogSize            int64              // bytes of the backlog
	ReplBacklogTtl             int                // seconds the backlog is kept without replicas; 0 for no limit
	ReplHoldWrites             bool               // a master that may have been replaced holds its writes
	ReplRollbackProtection     RollbackProtection // a master that has crashed does not overwrite its replicas
	MinReplicasToWrite         int                // replicas within MinReplicasMaxLag required to accept writes
	MinReplicasMaxLag          int                // maximum lag in seconds for a replica to be counted; 0 for no limit

	// Cluster.

	ClusterEnabled     bool   // answer clients as a node of a cluster; see also Sharded
	ClusterConfigFile  string // path of nodes.conf
	ClusterPort        int    // port of the bus; 0 for port + 10000
	ClusterNodeTimeout int64  // ms of silence after which a node counts as failing
	// maximum age of a replica's data for a failover, in node timeouts; 0 for no limit
	ClusterReplicaValidityFactor    int
	ClusterMigrationBarrier         int          // replicas that must remain with a master after a replica migration
	ClusterAllowReplicaMigration    bool         // replicas may migrate to orphaned masters
	ClusterRequireFullCoverage      bool         // refuse commands while any slot has no owner
	ClusterReplicaNoFailover        bool         // never start an automatic failover
	ClusterAllowReadsWhenDown       bool         // serve reads while the cluster is down
	ClusterAllowPubsubshardWhenDown bool         // serve sharded pub/sub while the cluster is down
	ClusterLinkSendbufLimit         uint64       // maximum bytes queued on a cluster bus link; 0 for no limit
	ClusterAnnounceIp               string       // announced address; empty for the detected address
	ClusterAnnounceHostname         string       // announced host name
	ClusterAnnouncePort             int          // announced port; 0 for the listening port
	ClusterAnnounceTlsPort          int          // announced TLS port; 0 for the listening port
	ClusterAnnounceBusPort          int          // announced bus port; 0 for the listening port
	ClusterPreferredEndpointType    EndpointType // whether redirections use a node's IP address or host name

	ClusterAnnounceHumanNodename    string            // readable name of this node, for logs
	ClusterAnnounceClientIpv4       string            // IPv4 address announced to clients; empty for the node address
	ClusterAnnounceClientIpv6       string            // IPv6 address announced to clients; empty for the node address
	ClusterAnnounceClientPort       int               // port announced to clients; 0 for the node's port
	ClusterAnnounceClientTlsPort    int               // TLS port announced to clients; 0 for the node's TLS port
	ClusterDatabases                int               // number of databases of a cluster
	ClusterConfigSaveBehavior       ClusterConfigSave // behavior when nodes.conf cannot be written
	ClusterBlacklistTtl             int64             // seconds that a forgotten node stays blacklisted
	ClusterManualFailoverTimeout    int               // ms after which CLUSTER FAILOVER gives up
	ClusterReplicaPriority          int               // order in which replicas stand for election, lower first
	ClusterSlotStatsEnabled         SlotStats         // statistics collected per slot
	ClusterCompatibilitySampleRatio int               // percentage of commands checked for cluster compatibility
	ClusterPingInterval             int64             // ms between pings to a node, for tests; 0 for automatic
	ClusterMessageGossipPerc        int               // percentage of nodes in the gossip section of a ping

	// Atomic slot migration.

	// maximum lag of the destination, in bytes, before writes are paused
	ClusterSlotMigrationHandoffMaxLagBytes     int64
	ClusterSlotMigrationWritePauseTimeout      int64 // maximum write pause in ms
	ClusterSlotMigrationSyncBufferDrainTimeout int64 // ms for the destination to apply its buffered writes
	ClusterSlotMigrationMaxArchivedTasks       int   // number of finished migrations to remember
	ClusterSlotMigrationLogMaxLen              int   // the same limit for Valkey's migration commands
	SlotMigrationMaxFailoverReplBytes          int64 // maximum lag in bytes, for Valkey's commands; -1 for no limit

	// Raft group.

	RaftGroup           string   // name of the group; empty if the server is not in one
	RaftCluster         string   // name of the cluster of which the group is a shard, or may become one
	RaftCopy            string   // name of the copy of a group or cluster to which the node belongs; empty for none
	RaftPreferLeader    bool     // the leader hands over to this node
	RaftNodes           []string // addresses of the nodes that found the group, as RaftAddress.String returns them
	RaftStandbyNodes    []string // likewise, for the nodes that get no vote
	RaftMoveTo          []string // RaftNodes again, if the operator confirms that the node's disk has moved there
	RaftLabels          Labels   // those of the files at startup, and then those of the group
	RaftJoinToken       string   // secret that new nodes prove instead of a password; empty for none
	RaftJoinTokenFile   string   // file with RaftJoinToken; empty for none
	RaftPort            int      // port of the bus; 0 for the default, see RaftBusPort
	RaftProxyPort       int      // port that relays clients to the leader; 0 for none
	RaftSentinelPort    int      // port that behaves like a Sentinel; 0 for none
	RaftDir             string   // directory of the log and the snapshots, in dir
	RaftElectionTimeout int      // ms of silence from the leader after which a node starts an election
	RaftSnapshotLogSize int64    // minimum bytes of log since the last snapshot before the next one is written
	RaftMaxLogFormat    int      // the newest log format to which this node lets the group switch
	RaftVerifyInterval  int      // seconds between the background comparisons of the nodes' data; 0 for none
	RaftAclMaxAge       int      // seconds for which a node that is cut off trusts its users; 0 for no limit
	RaftLeaseReads      bool     // the leader serves reads under a lease instead of asking a majority each time
	RaftStaleReads      bool     // followers serve reads without READONLY, and SENTINEL REPLICAS lists them

	startDir  string   // the working directory before the configuration was loaded
	parsing   bool     // lines are being read; their order must not matter to limits that depend on each other
	overrides []source // standard input and the command line
	password  givenPassword
	external  []Pair            // the secrets that have come from their own files or from the environment
	userAt    place             // of the line that declares the default user
	includes  map[string]string // maps the path of each include line to its absolute path

	includedSecrets []Pair // the secrets, and the names of their files, whose last line is in an included file

	params []*Param           // all parameter declarations, in the order of table_*.go; each points to a field above
	byName map[string]*entry  // the parameters by lower-case name and alias
	hooks  map[string][]*hook // by parameter; see OnChange
}
