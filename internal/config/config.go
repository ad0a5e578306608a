package config

import "vermilion/internal/base/collation"

// Config holds the live value of every parameter, one plain field each, named as the parameter
// (maxmemory-policy is MaxmemoryPolicy). Get one from Defaults or Load.
//
// Fields are written only while nothing reads them: by Load before the server starts, later by Set
// under the server's closed gate. That is why event loops read them without a lock or an atomic.
type Config struct {
	// What Load learned beside the parameters.

	ConfigFile string      // absolute path of the configuration file; empty for none
	ExecArgv   []string    // the command line, with ConfigFile in place of a relative path, to start again
	Sentinel   bool        // started as a Sentinel, by name or by --sentinel
	Directives []Directive // sentinel, user, loadmodule, rename-command and module lines, in order
	Host       Host        // the world outside, see Host

	// AutoIoThreads is the number of event loops that an automatic io-threads comes to. The node sets
	// it before the server starts; until then it is 1.
	AutoIoThreads int

	// Collation is the order of SORT ... ALPHA, nil for that of bytes. See Collate.
	Collation *collation.Order

	// Network.

	Bind                 []string // addresses to listen on; a leading '-' makes one optional; empty listens on none
	BindSourceAddr       string   // local address of outgoing connections; empty lets the system choose
	Port                 int      // TCP port; 0 listens on none
	ProtectedMode        bool     // refuse other hosts while no password and no bind is set
	TcpBacklog           int      // length of the listen queue
	TcpKeepalive         int      // seconds between keepalive probes; 0 sends none
	Timeout              int      // seconds after which an idle client is closed; 0 never
	Unixsocket           string   // path of the unix socket; empty for none
	Unixsocketperm       int      // mode bits of the unix socket; 0 leaves what umask gives
	Unixsocketgroup      string   // group that owns the unix socket; empty for the process's
	SocketMarkId         int      // mark (SO_MARK or the like) of listening sockets; 0 for none
	Mptcp                bool     // listen with Multipath TCP
	RdmaBind             string   // addresses to listen on with RDMA; empty for none
	RdmaPort             int      // port for RDMA; 0 for none
	RdmaRxSize           int      // bytes of the receive buffer of an RDMA connection
	RdmaCompletionVector int      // interrupt vector for RDMA; -1 for any
	MetricsPort          int      // HTTP port for Prometheus; 0 listens on none
	MetricsBind          string   // address of that port; empty is every address

	// TLS.

	TlsPort                int            // TCP port that speaks TLS; 0 for none
	TlsCertFile            string         // server certificate, PEM
	TlsKeyFile             string         // its private key, PEM
	TlsKeyFilePass         string         // passphrase of that key
	TlsAltCertFile         string         // a second server certificate with a key of another kind, PEM; empty for none
	TlsAltKeyFile          string         // its private key
	TlsAltKeyFilePass      string         // passphrase of that key
	TlsClientCertFile      string         // certificate for outgoing connections; empty uses the server's
	TlsClientKeyFile       string         // its private key
	TlsClientKeyFilePass   string         // passphrase of that key
	TlsDhParamsFile        string         // Diffie-Hellman parameters, PEM; kept, Go's TLS has none
	TlsCaCertFile          string         // file of trusted authorities
	TlsCaCertDir           string         // directory of trusted authorities
	TlsAuthClients         TLSAuthClients // whether clients must show a certificate
	TlsAuthClientsUser     TLSClientUser  // which field of a client's certificate names its user
	TlsAutoReloadInterval  int            // seconds between two looks for changed certificate files; 0 never
	TlsReplication         bool           // speak TLS to the master
	TlsCluster             bool           // speak TLS on the cluster bus
	TlsProtocols           string         // enabled versions, by spaces; empty for the default ones
	TlsCiphers             string         // ciphers up to TLS 1.2, OpenSSL's notation
	TlsCiphersuites        string         // ciphers of TLS 1.3
	TlsGroups              string         // key exchange groups, by colons; empty for the default ones
	TlsPreferServerCiphers bool           // the server's order of ciphers wins
	TlsSessionCaching      bool           // allow resumed sessions
	TlsSessionCacheSize    int            // sessions kept; 0 without limit
	TlsSessionCacheTimeout int            // seconds a session is kept

	// Process.

	Compatibility                       Compatibility // whose replies are given where Redis and Valkey differ
	ExtendedRedisCompatibility          bool          // with Valkey's replies, say nevertheless that this is Redis
	AvailabilityZone                    string        // where this server runs, told to clients
	LocaleCollate                       string        // locale that orders SORT ... ALPHA; empty for the environment's
	HashSeed                            string        // seed of the hash function; empty for a random one
	Daemonize                           bool          // detach from the terminal
	Supervised                          Supervised    // the supervisor of the process, which is told when it is ready
	Pidfile                             string        // where the process id is written; empty for nowhere
	SetProcTitle                        bool          // show state in the process title
	ProcTitleTemplate                   string        // shape of the process title
	AlwaysShowLogo                      bool          // print the logo also when the log is not a terminal
	IgnoreWarnings                      string        // names of start-up warnings that must not stop the server
	OomScoreAdj                         OomScoreAdj   // whether the kernel's out-of-memory score is set, and how
	OomScoreAdjValues                   [3]int        // scores of a master, a replica, a child process
	DisableThp                          bool          // switch transparent huge pages off for the process
	ServerCpulist                       string        // CPUs of the main threads
	BioCpulist                          string        // CPUs of the background threads
	AofRewriteCpulist                   string        // CPUs of an AOF rewrite
	BgsaveCpulist                       string        // CPUs of a background save
	ShutdownOnSigint                    ShutdownFlags // what SIGINT means
	ShutdownOnSigterm                   ShutdownFlags // what SIGTERM means
	ShutdownTimeout                     int           // seconds a shutdown waits for replicas
	Databases                           int           // number of databases
	Hz                                  int           // turns of the cron per second, kept within 1..500
	DynamicHz                           bool          // raise hz with the number of clients
	IoThreads                           int           // number of event loops; 0 = automatic, see AutoIoThreads
	IoThreadsAlwaysActive               bool          // do not wait for a load before further threads work
	MinIoThreadsAvoidCopyReply          int           // threads from which replies refer to values, not copy them
	MinStringSizeAvoidCopyReply         int           // bytes of a value for that with one thread
	MinStringSizeAvoidCopyReplyThreaded int           // the same with several threads
	Lookahead                           int           // commands of a client that are parsed before the first one runs
	PrefetchBatchMaxSize                int           // commands whose keys are fetched into the cache together

	// Logging and diagnosis.

	Loglevel                       Loglevel       // least level that is logged
	Logfile                        string         // path of the log; empty for standard output
	LogFormat                      LogFormat      // shape of a line
	LogTimestampFormat             LogTimestamp   // shape of its time
	HideUserDataFromLog            bool           // keep keys, values and names of clients out of the log
	SyslogEnabled                  bool           // log to syslog as well
	SyslogIdent                    string         // name used in syslog
	SyslogFacility                 SyslogFacility // syslog facility
	CrashLogEnabled                bool           // write a report when the process crashes
	CrashMemcheckEnabled           bool           // kept; part of Redis's crash report
	UseExitOnPanic                 bool           // a broken invariant ends the process by exit instead of abort
	EnableDebugAssert              bool           // check invariants that cost time
	DebugContext                   string         // any text, for a crash report
	WatchdogPeriod                 int            // ms after which a stuck event loop is reported; 0 never
	SlowlogLogSlowerThan           int64          // µs from which a command enters the slow log; -1 none, 0 all
	SlowlogMaxLen                  int            // entries of the slow log
	SlowlogEntryMaxArgc            int            // arguments of a command that are kept
	SlowlogEntryMaxStringLen       int            // bytes of an argument that are kept
	OffCpuTracking                 bool           // measure for how long a slow command had a CPU
	CommandlogRequestLargerThan    int64          // bytes from which the log has a command's request; -1 none
	CommandlogLargeRequestMaxLen   int            // entries of that log
	CommandlogReplyLargerThan      int64          // bytes from which the log has a command's reply; -1 none
	CommandlogLargeReplyMaxLen     int            // entries of that log
	LatencyMonitorThreshold        int64          // ms from which an event is recorded; 0 records none
	LatencyTracking                bool           // keep latency histograms per command
	LatencyTrackingInfoPercentiles []float64      // percentiles that INFO latencystats shows, 0..100
	KeyMemoryHistograms            bool           // count keys by the memory they take
	StreamStats                    bool           // count streams and their groups by size
	HotkeysTopK                    int            // keys used most that are tracked all the time; 0 for none
	HotkeysSamplingPercentage      int            // percent of uses that are counted for that
	HotkeysWindowSeconds           int            // seconds that a result covers

	// Security.

	Requirepass            string           // password of the default user; empty for none
	Aclfile                string           // file of the users; empty for users in the configuration file
	AclPubsubDefault       AclPubsubDefault // channels that a new user may use
	AcllogMaxLen           int              // entries of ACL LOG
	EnableProtectedConfigs Protection       // which clients may set protected parameters
	EnableDebugCommand     Protection       // which clients may use DEBUG
	EnableModuleCommand    Protection       // which clients may use MODULE
	LuaEnableDeprecatedApi bool             // let scripts use functions such as newproxy and setfenv

	// Clients and scripts.

	Maxclients              int                              // most clients at a time
	MaxmemoryClients        int64                            // bytes of clients' buffers; -n: n % of maxmemory; 0: any
	ClientOutputBufferLimit [ClientClasses]OutputBufferLimit // limits of pending replies, by ClientClass
	ClientQueryBufferLimit  int                              // bytes of a client's unparsed input
	ProtoMaxBulkLen         int                              // bytes of one argument
	TrackingTableMaxKeys    int                              // keys remembered for client side caching; 0 no limit
	BusyReplyThreshold      int64                            // ms a script runs before others see BUSY; 0 never
	NotifyKeyspaceEvents    NotifyFlags                      // classes of keyspace events that are published

	// Connections.

	MaxclientsReserved               int    // connections of Maxclients that are kept for PrioritySubnets
	PrioritySubnets                  string // networks whose clients come first, by spaces or commas
	PriorityPreemptivePollIntervalUs int    // µs after which replicas and the cluster are served between others
	MaxNewConnectionsPerCycle        int    // connections accepted in one turn of an event loop
	MaxNewTlsConnectionsPerCycle     int    // the same for TLS

	// Memory and eviction.

	Maxmemory                     uint64         // bytes the data may take; 0 no limit
	MaxmemoryPolicy               EvictionPolicy // which keys go when memory is full
	MaxmemorySamples              int            // keys looked at to find one to evict
	MaxmemoryEvictionTenacity     int            // how much time eviction may take
	MaxmemoryScripts              int64          // bytes of all scripts of EVAL; -n = n % of maxmemory; 0 no limit
	LfuLogFactor                  int            // how slowly the LFU counter grows
	LfuDecayTime                  int            // minutes after which the LFU counter falls by one; 0 never
	ActiveExpireEffort            int            // how hard expired keys are searched
	LazyexpireNestedArbitraryKeys bool           // scripts may delete expired keys that they did not declare
	ImportMode                    bool           // expired keys stay while data is imported
	Activerehashing               bool           // kept; tables here never rehash
	JemallocBgThread              bool           // kept; there is no jemalloc here
	LazyfreeLazyEviction          bool           // free evicted values in the background
	LazyfreeLazyExpire            bool           // free expired values in the background
	LazyfreeLazyServerDel         bool           // free overwritten values in the background
	LazyfreeLazyUserDel           bool           // DEL acts as UNLINK
	LazyfreeLazyUserFlush         bool           // FLUSHALL acts as FLUSHALL ASYNC
	Activedefrag                  bool           // active defragmentation; refused as by a Redis without jemalloc
	ActiveDefragIgnoreBytes       int64          // least waste that starts defragmentation
	ActiveDefragThresholdLower    int            // percent of fragmentation that starts it
	ActiveDefragThresholdUpper    int            // percent at which it works hardest
	ActiveDefragCycleMin          int            // least effort, percent of CPU
	ActiveDefragCycleMax          int            // most effort, percent of CPU
	ActiveDefragMaxScanFields     int            // fields above which a value is scanned in parts
	ActiveDefragCycleUs           int            // µs that one step of defragmentation takes

	// Encodings.

	HashMaxListpackEntries                  int       // fields a hash may have as a listpack
	HashMaxListpackValue                    int       // bytes of a field or value there
	HashMinTemplateEntries                  int       // fields from which hashes share their names; 0 never
	HashMaxTemplateEntries                  int       // fields up to which it does; 0 no limit
	HashRdbLoadMinTemplateEntries           int       // HashMinTemplateEntries while an older RDB file is loaded
	HashRdbLoadMaxTemplateEntries           int       // HashMaxTemplateEntries then
	HashRdbLoadTemplateDisassemblyThreshold int       // hashes that must share names for that to stay after loading
	ListMaxListpackSize                     int       // elements of a list node, or -1..-5 = 4..64 KiB
	ListCompressDepth                       int       // nodes at each end of a list left uncompressed; 0: all
	SetMaxIntsetEntries                     int       // members a set may have as an intset
	SetMaxListpackEntries                   int       // members a set may have as a listpack
	SetMaxListpackValue                     int       // bytes of a member there
	ZsetMaxListpackEntries                  int       // members a sorted set may have as a listpack
	ZsetMaxListpackValue                    int       // bytes of a member there
	HllSparseMaxBytes                       int       // bytes a sparse HyperLogLog may take
	StreamNodeMaxBytes                      int       // bytes of a stream's node; 0 no limit
	StreamNodeMaxEntries                    int64     // entries of a stream's node; 0 no limit
	StreamIdmpDuration                      int       // seconds for which a stream remembers what a producer has added
	StreamIdmpMaxsize                       int       // entries it remembers for each producer
	ArraySliceSize                          int       // elements of a slice of an array, a power of two
	ArraySparseKmax                         int       // elements a sparse slice may have
	ArraySparseKmin                         int       // elements below which a dense slice becomes sparse
	BitmapDefaultRoaring                    bool      // new bitmaps are compressed
	ShardMaxSize                            int64     // bytes of data in a shard; see keyspace
	VsetForceSingleThreadedExecution        bool      // vector sets use one thread only
	SearchDefaultDialect                    int       // of queries that name none
	SearchPrintProfileClock                 bool      // FT.PROFILE tells times
	SearchDefaultScorer                     Scorer    // of queries that name none
	SearchTimeout                           int       // ms after which a search ends; 0: never
	SearchOnTimeout                         OnTimeout // what it replies then
	SearchOnOom                             OnOOM     // what it replies while there is more data than maxmemory
	SearchMinPrefix                         int       // bytes of the shortest prefix that stands for words
	SearchMaxPrefixExpansions               int       // words for which a prefix stands
	SearchMaxSearchResults                  int       // documents of a reply
	SearchMaxAggregateResults               int       // rows of FT.AGGREGATE
	SearchMinStemLen                        int       // bytes of the shortest word with a stem, in new indexes
	SearchMinPhoneticTermLen                int       // bytes of the shortest word that is found by its sound, likewise
	SearchMultiTextSlop                     int       // words by which texts of one field lie apart
	SearchBm25stdTanhFactor                 int       // by which BM25STD.TANH divides
	SearchCursorMaxIdle                     int       // ms for which a cursor stays when nobody reads on
	SearchIndexCursorLimit                  int       // cursors of an index
	SearchWorkers                           int       // only decides which total FT.AGGREGATE reports in RESP2

	// Kept; there are no such threads, buffers and garbage collectors here. See searchParams.
	SearchUnused         [len(unusedNumbers)]int
	SearchUnusedSwitches [len(unusedSwitches)]bool

	// Snapshots.

	Save                              []SavePoint     // when a background save starts by itself; empty never
	Dbfilename                        string          // name of the RDB file in dir
	RdbVersion                        int             // of RDB files: 10 to 14, 80 for Valkey's, 0 for auto
	Rdbcompression                    bool            // compress strings in RDB files
	Rdbchecksum                       bool            // write and check the checksum of RDB files
	RdbSkipInvalidKeys                bool            // whether files load without their invalid keys
	RdbVersionCheck                   RdbVersionCheck // whether RDB files of later versions are tried
	RdbSaveIncrementalFsync           bool            // sync an RDB file bit by bit while it is written
	RdbDelSyncFiles                   bool            // delete RDB files of replication when persistence is off
	RdbKeySaveDelay                   int             // µs slept per key saved, for tests; -n: 1 µs per n keys
	KeyLoadDelay                      int             // µs slept per key loaded, for tests; -n: 1 µs per n keys
	LoadingProcessEventsIntervalBytes int64           // bytes loaded between two looks at clients
	StopWritesOnBgsaveError           bool            // refuse writes after a failed background save
	SanitizeDumpPayload               SanitizeDump    // deep checks of RDB and RESTORE payloads
	Backupdirname                     string          // directory of BACKUP's files, in dir
	BackupSealedTtl                   int             // seconds for which a sealed backup stays; 0 for ever
	PreloadFile                       string          // what to load at the start in the place of dir's files

	// Append only file.

	Appendonly                 bool        // log every write
	Appendfilename             string      // stem of the names of the AOF's files
	Appenddirname              string      // directory of the AOF's files, in dir
	Appendfsync                FsyncPolicy // when the AOF is synced
	NoAppendfsyncOnRewrite     bool        // do not sync while a save or rewrite runs
	AutoAofRewritePercentage   int         // growth that starts a rewrite, percent; 0 never
	AutoAofRewriteMinSize      int64       // least size of an AOF that is rewritten by itself
	AofLoadTruncated           bool        // load an AOF whose end is cut off
	AofLoadCorruptTailMaxSize  int64       // bytes of a damaged end that are cut off to load the rest; 0 none
	AofUseRdbPreamble          bool        // a rewritten AOF starts as an RDB file
	AofTimestampEnabled        bool        // write time annotations
	AofRewriteIncrementalFsync bool        // sync a rewritten AOF bit by bit
	AofDisableAutoGc           bool        // keep replaced AOF files

	// Replication.

	Replicaof                     Master           // the master; no host = this is a master
	Masteruser                    string           // user to authenticate with at the master; empty for the default one
	Masterauth                    string           // password for the master; empty for none
	ReplicaServeStaleData         bool             // answer while the link to the master is down
	ReplicaReadOnly               bool             // refuse writes on a replica
	ReplicaIgnoreMaxmemory        bool             // a replica leaves eviction to its master
	ReplicaLazyFlush              bool             // empty the old data in the background before a full sync
	ReplicaPriority               int              // preference in Sentinel's choice, lower first; 0 never
	ReplicaAnnounceIp             string           // address told to the master; empty for the connection's
	ReplicaAnnouncePort           int              // port told to the master; 0 for the own one
	ReplicaAnnounced              bool             // show this replica to Sentinel
	ReplicaIgnoreDiskWriteErrors  bool             // a replica goes on when it cannot write to disk
	PropagationErrorBehavior      PropagationError // what a replica or AOF load does with a command that fails
	ReplDisklessSync              bool             // send a snapshot without a file
	ReplDisklessSyncDelay         int              // seconds to wait for more replicas before that
	ReplDisklessSyncMaxReplicas   int              // replicas that end the wait; 0 none
	ReplDisklessLoad              DisklessLoad     // load a snapshot without a file
	ReplRdbChannel                bool             // ask a master for its snapshot over a second connection
	DualChannelReplicationEnabled bool             // the same with a master that is a Valkey
	ReplicaFullSyncBufferLimit    int64            // bytes of writes kept meanwhile; 0 for the output limit
	ReplCompression               ReplCompression  // how the stream of changes is compressed
	ReplThrottlingEnabled         bool             // slow writes down when replicas do not keep up
	ReplMptcp                     bool             // connect to the master with Multipath TCP
	ReplDisableTcpNodelay         bool             // fewer packets, later
	ReplTimeout                   int              // seconds of silence that break the link
	ReplPingReplicaPeriod         int              // seconds between a master's pings
	ReplBacklogSize               int64            // bytes of the backlog
	ReplBacklogTtl                int              // seconds the backlog is kept without replicas; 0 for ever
	MinReplicasToWrite            int              // good replicas a write needs; 0 none
	MinReplicasMaxLag             int              // seconds of lag of a good replica; 0 any

	// Cluster.

	ClusterEnabled                  bool         // be a cluster node
	ClusterConfigFile               string       // file of the node's view of the cluster
	ClusterPort                     int          // port of the bus; 0 for port + 10000
	ClusterNodeTimeout              int64        // ms of silence after which a node counts as failing
	ClusterReplicaValidityFactor    int          // how old data may be that fails over; 0 any
	ClusterMigrationBarrier         int          // replicas a master keeps when one moves away
	ClusterAllowReplicaMigration    bool         // replicas move to masters without any
	ClusterRequireFullCoverage      bool         // stop when a slot has no owner
	ClusterReplicaNoFailover        bool         // never start a failover by itself
	ClusterAllowReadsWhenDown       bool         // serve reads while the cluster is down
	ClusterAllowPubsubshardWhenDown bool         // serve sharded pub/sub while the cluster is down
	ClusterLinkSendbufLimit         uint64       // bytes pending on a link of the bus; 0 no limit
	ClusterAnnounceIp               string       // address told to the cluster; empty for the detected one
	ClusterAnnounceHostname         string       // host name told to the cluster
	ClusterAnnouncePort             int          // port told to the cluster; 0 for the own one
	ClusterAnnounceTlsPort          int          // TLS port told to the cluster; 0 for the own one
	ClusterAnnounceBusPort          int          // bus port told to the cluster; 0 for the own one
	ClusterPreferredEndpointType    EndpointType // how redirections name a node

	ClusterAnnounceHumanNodename    string            // readable name of this node, for logs
	ClusterAnnounceClientIpv4       string            // IPv4 address for clients; empty for the one for nodes
	ClusterAnnounceClientIpv6       string            // the same for IPv6
	ClusterAnnounceClientPort       int               // port for clients; 0 for the one for nodes
	ClusterAnnounceClientTlsPort    int               // TLS port for clients; 0 for the one for nodes
	ClusterDatabases                int               // number of databases of a cluster
	ClusterConfigSaveBehavior       ClusterConfigSave // what happens when the cluster's file can't be written
	ClusterBlacklistTtl             int64             // seconds for which a forgotten node is not met again
	ClusterManualFailoverTimeout    int               // ms after which CLUSTER FAILOVER gives up
	ClusterReplicaPriority          int               // order in which replicas stand for election, lower first
	ClusterSlotStatsEnabled         SlotStats         // what is counted for each slot
	ClusterCompatibilitySampleRatio int               // percent of commands checked for fitness for a cluster
	ClusterPingInterval             int64             // ms between two pings to a node, for tests; 0 chooses
	ClusterMessageGossipPerc        int               // percent of the nodes that a ping tells of

	// Moves of slots.

	ClusterSlotMigrationHandoffMaxLagBytes     int64 // bytes the new owner may lack when writes are paused for it
	ClusterSlotMigrationWritePauseTimeout      int64 // ms that writes are paused at most
	ClusterSlotMigrationSyncBufferDrainTimeout int64 // ms the new owner has for what came during the snapshot
	ClusterSlotMigrationMaxArchivedTasks       int   // finished moves that are remembered
	ClusterSlotMigrationLogMaxLen              int   // the same for moves that were asked for as in Valkey
	SlotMigrationMaxFailoverReplBytes          int64 // ClusterSlotMigrationHandoffMaxLagBytes for these; -1 no limit

	startDir string            // the working directory before the first line was read
	includes map[string]string // include lines' paths, and the absolute ones that they stood for

	params []*Param          // every parameter bound to the fields above, in the table's order
	byName map[string]*entry // by name and by alias, lower case
	hooks  []*hook           // see OnChange
}
