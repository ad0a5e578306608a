package config

import (
	"slices"
	"strings"
)

// names are the words of an enumeration, in the order in which error texts list them. Where two words
// share a value the first is the one shown.
type names[T ~int] []struct {
	word  string
	value T
}

// otherWords are Valkey's names of some values. They are accepted, and error texts do not list them.
var otherWords = map[string]string{"flush-before-load": "flushdb"}

// unlisted are words that Redis does not have. They are accepted, and error texts do not list them.
var unlisted = []string{"safe", "failover"}

// parse returns the value of the words: one word, or with bits any number of them or'ed together.
func (ns names[T]) parse(words []string, bits bool) (v T, ok bool) {
	if len(words) == 0 || !bits && len(words) != 1 {
		return 0, false
	}
	for _, w := range words {
		known := false
		w = cstr(w)
		if other, ok := otherWords[lower(w)]; ok {
			w = other
		}
		for _, n := range ns {
			if strings.EqualFold(w, n.word) {
				v |= n.value
				known = true
			}
		}
		if !known {
			return 0, false
		}
	}
	return v, true
}

// format is the inverse of parse.
func (ns names[T]) format(v T, bits bool) string {
	var words []string
	rest := v
	for _, n := range ns {
		if v == n.value {
			return n.word
		}
		if bits && n.value != 0 && rest&n.value == n.value {
			words = append(words, n.word)
			rest &^= n.value
		}
	}
	if len(words) == 0 || rest != 0 {
		return "unknown"
	}
	return strings.Join(words, " ")
}

// enumValue is a parameter whose value is one of some words, or with bits several of them.
type enumValue[T ~int] struct {
	field *T
	names names[T]
	def   T
	bits  bool
	check func(T) error // nil accepts every combination
	// refusal precedes the list of known words in the error for an unknown one.
	refusal string
}

func enum[T ~int](name string, f Flags, field *T, ns names[T], def T, check ...func(T) error) *Param {
	v := &enumValue[T]{field: field, names: ns, def: def, bits: f.Has(MultiArg)}
	if len(check) > 0 {
		v.check = check[0]
	}
	kind := Enum
	if v.bits {
		kind = BitEnum
	}
	return &Param{Name: name, Kind: kind, Flags: f, val: v}
}

// words are all that the parameter takes.
func (e *enumValue[T]) words() (list []string) {
	for _, n := range e.names {
		list = append(list, n.word)
		for other, word := range otherWords {
			if word == n.word {
				list = append(list, other)
			}
		}
	}
	return list
}

// listed are the words that error texts list.
func (e *enumValue[T]) listed() (list []string) {
	for _, n := range e.names {
		if !slices.Contains(unlisted, n.word) {
			list = append(list, n.word)
		}
	}
	return list
}

func (e *enumValue[T]) set(args []string) (bool, error) {
	v, ok := e.names.parse(args, e.bits)
	if !ok {
		return false, reason(e.refusal + "argument(s) must be one of the following: " + strings.Join(e.listed(), ", "))
	}
	if e.check != nil {
		if err := e.check(v); err != nil {
			return false, err
		}
	}
	changed := *e.field != v
	*e.field = v
	return changed, nil
}

func (e *enumValue[T]) get() string            { return e.names.format(*e.field, e.bits) }
func (e *enumValue[T]) reset()                 { *e.field = e.def }
func (e *enumValue[T]) snapshot() func() error { return keep(e.field) }

func (e *enumValue[T]) rewrite(w *Rewriter, name string) {
	w.Line(name, name+" "+e.get(), *e.field != e.def)
}

// A Loglevel is the least weight of what is logged.
type Loglevel int

// The log levels.
const (
	LogDebug Loglevel = iota
	LogVerbose
	LogNotice
	LogWarning
	LogNothing
)

var loglevelNames = names[Loglevel]{
	{"debug", LogDebug}, {"verbose", LogVerbose}, {"notice", LogNotice}, {"warning", LogWarning},
	{"nothing", LogNothing},
}

// ParseLoglevel returns the level that a word of loglevel means.
func ParseLoglevel(word string) (level Loglevel, ok bool) {
	return loglevelNames.parse([]string{word}, false)
}

func (l Loglevel) String() string { return loglevelNames.format(l, false) }

// A SyslogFacility is the part of the system that syslog files messages under.
type SyslogFacility int

// The facilities, numbered as in the syslog protocol.
const (
	SyslogUser   SyslogFacility = 1
	SyslogLocal0 SyslogFacility = 16
)

var syslogFacilityNames = names[SyslogFacility]{
	{"user", SyslogUser}, {"local0", SyslogLocal0}, {"local1", SyslogLocal0 + 1},
	{"local2", SyslogLocal0 + 2}, {"local3", SyslogLocal0 + 3}, {"local4", SyslogLocal0 + 4},
	{"local5", SyslogLocal0 + 5}, {"local6", SyslogLocal0 + 6}, {"local7", SyslogLocal0 + 7},
}

// Supervised names what started the process and waits to hear that it is ready.
type Supervised int

// The supervisors.
const (
	SupervisedNo Supervised = iota
	SupervisedAuto
	SupervisedSystemd
	SupervisedUpstart
)

var supervisedNames = names[Supervised]{
	{"upstart", SupervisedUpstart}, {"systemd", SupervisedSystemd}, {"auto", SupervisedAuto}, {"no", SupervisedNo},
}

// An EvictionPolicy says which keys go when memory is full. Its low bits tell what the choice needs.
type EvictionPolicy int

// Properties of policies.
const (
	EvictLRU     EvictionPolicy = 1 << iota // by time of last access
	EvictLFU                                // by frequency of access
	EvictAllKeys                            // among all keys, not only those with a time to live
	evictRandom
	evictTTL
	evictNone
	EvictLRM // with EvictLRU: reading is no access, so that it is by time of last change
)

// The policies.
const (
	VolatileLRU    = EvictLRU
	VolatileLFU    = EvictLFU
	VolatileLRM    = EvictLRU | EvictLRM
	VolatileTTL    = evictTTL
	VolatileRandom = evictRandom
	AllKeysLRU     = EvictAllKeys | EvictLRU
	AllKeysLFU     = EvictAllKeys | EvictLFU
	AllKeysLRM     = EvictAllKeys | EvictLRU | EvictLRM
	AllKeysRandom  = EvictAllKeys | evictRandom
	NoEviction     = evictNone
)

var evictionNames = names[EvictionPolicy]{
	{"volatile-lru", VolatileLRU}, {"volatile-lfu", VolatileLFU}, {"volatile-random", VolatileRandom},
	{"volatile-ttl", VolatileTTL}, {"volatile-lrm", VolatileLRM}, {"allkeys-lru", AllKeysLRU},
	{"allkeys-lfu", AllKeysLFU}, {"allkeys-random", AllKeysRandom}, {"allkeys-lrm", AllKeysLRM},
	{"noeviction", NoEviction},
}

// String is the policy's name, as in INFO.
func (p EvictionPolicy) String() string { return evictionNames.format(p, false) }

// A FsyncPolicy says when the append only file is synced.
type FsyncPolicy int

// The policies.
const (
	FsyncNo FsyncPolicy = iota
	FsyncAlways
	FsyncEverysec
)

var fsyncNames = names[FsyncPolicy]{{"everysec", FsyncEverysec}, {"always", FsyncAlways}, {"no", FsyncNo}}

// ShutdownFlags are the options of a shutdown that a signal started.
type ShutdownFlags int

// The options; none of them is the default shutdown.
const (
	ShutdownSave ShutdownFlags = 1 << iota
	ShutdownNosave
	ShutdownNow
	ShutdownForce
	ShutdownSafe
	ShutdownFailover
)

var shutdownNames = names[ShutdownFlags]{
	{"default", 0}, {"save", ShutdownSave}, {"nosave", ShutdownNosave}, {"now", ShutdownNow},
	{"force", ShutdownForce}, {"safe", ShutdownSafe}, {"failover", ShutdownFailover},
}

func checkShutdown(f ShutdownFlags) error {
	if f&ShutdownSave != 0 && f&ShutdownNosave != 0 {
		return reason("shutdown options SAVE and NOSAVE can't be used simultaneously")
	}
	return nil
}

// DisklessLoad says when a replica loads a snapshot straight from its master's connection.
type DisklessLoad int

// The choices.
const (
	DisklessLoadDisabled DisklessLoad = iota
	DisklessLoadOnEmptyDB
	DisklessLoadSwapdb
	DisklessLoadFlushdb
)

var disklessLoadNames = names[DisklessLoad]{
	{"disabled", DisklessLoadDisabled}, {"on-empty-db", DisklessLoadOnEmptyDB}, {"swapdb", DisklessLoadSwapdb},
	{"flushdb", DisklessLoadFlushdb},
}

// TLSAuthClients says whether clients must show a certificate.
type TLSAuthClients int

// The choices.
const (
	TLSAuthNo TLSAuthClients = iota
	TLSAuthYes
	TLSAuthOptional
)

var tlsAuthClientsNames = names[TLSAuthClients]{
	{"no", TLSAuthNo}, {"yes", TLSAuthYes}, {"optional", TLSAuthOptional},
}

// OomScoreAdj says how oom-score-adj-values are used.
type OomScoreAdj int

// The choices; "yes" is another word for relative.
const (
	OomScoreAdjNo       OomScoreAdj = iota
	OomScoreAdjRelative             // added to the score the process started with
	OomScoreAdjAbsolute             // set as they are
)

var oomScoreAdjNames = names[OomScoreAdj]{
	{"no", OomScoreAdjNo}, {"yes", OomScoreAdjRelative}, {"relative", OomScoreAdjRelative},
	{"absolute", OomScoreAdjAbsolute},
}

// AclPubsubDefault says which channels a new ACL user may use.
type AclPubsubDefault int

// The choices.
const (
	PubsubResetChannels AclPubsubDefault = iota // none
	PubsubAllChannels
)

var aclPubsubNames = names[AclPubsubDefault]{
	{"allchannels", PubsubAllChannels}, {"resetchannels", PubsubResetChannels},
}

// SanitizeDump says whose payloads are checked in depth.
type SanitizeDump int

// The choices.
const (
	SanitizeNo SanitizeDump = iota
	SanitizeYes
	SanitizeClients // RESTORE by clients other than masters, not RDB files
)

var sanitizeNames = names[SanitizeDump]{{"no", SanitizeNo}, {"yes", SanitizeYes}, {"clients", SanitizeClients}}

// rdbVersions are the versions of the RDB format that can be written. With auto it is the oldest that holds the data.
var rdbVersions = names[int]{{"auto", 0}, {"10", 10}, {"11", 11}, {"12", 12}, {"13", 13}, {"14", 14}, {"80", 80}}

// Protection says which clients may use a dangerous feature.
type Protection int

// The choices.
const (
	ProtectionNo    Protection = iota // none
	ProtectionYes                     // all
	ProtectionLocal                   // clients of this host
)

var protectionNames = names[Protection]{
	{"no", ProtectionNo}, {"yes", ProtectionYes}, {"local", ProtectionLocal},
}

// Allows reports whether a client may use the feature; local tells that it is on this host.
func (p Protection) Allows(local bool) bool {
	return p == ProtectionYes || p == ProtectionLocal && local
}

// EndpointType says how a cluster node is named in redirections.
type EndpointType int

// The choices.
const (
	EndpointIP EndpointType = iota
	EndpointHostname
	EndpointUnknown
)

var endpointNames = names[EndpointType]{
	{"ip", EndpointIP}, {"hostname", EndpointHostname}, {"unknown-endpoint", EndpointUnknown},
}

// PropagationError says what happens when a command from the master or the AOF fails.
type PropagationError int

// The choices.
const (
	PropagationIgnore PropagationError = iota
	PropagationPanic
	PropagationPanicOnReplicas
)

var propagationErrorNames = names[PropagationError]{
	{"ignore", PropagationIgnore}, {"panic", PropagationPanic}, {"panic-on-replicas", PropagationPanicOnReplicas},
}

// Compatibility says whose replies are given where those of Redis and Valkey differ.
type Compatibility int

// The choices.
const (
	RedisCompatible Compatibility = iota
	ValkeyCompatible
)

var compatibilityNames = names[Compatibility]{{"redis", RedisCompatible}, {"valkey", ValkeyCompatible}}

// TLSClientUser is the field of a client's certificate that names the client's user.
type TLSClientUser int

// The choices.
const (
	TLSClientUserOff TLSClientUser = iota // none: clients log in by AUTH
	TLSClientUserCN                       // the common name
	TLSClientUserURI                      // the first alternative name that is a URI and the name of a user
)

var tlsClientUserNames = names[TLSClientUser]{
	{"CN", TLSClientUserCN}, {"URI", TLSClientUserURI}, {"off", TLSClientUserOff},
}

// LogFormat is the shape of a line of the log.
type LogFormat int

// The shapes.
const (
	LogFormatLegacy LogFormat = iota
	LogFormatLogfmt           // key=value
	LogFormatJSON
)

var logFormatNames = names[LogFormat]{
	{"legacy", LogFormatLegacy}, {"logfmt", LogFormatLogfmt}, {"json", LogFormatJSON},
}

// LogTimestamp is the shape of the time in a line of the log.
type LogTimestamp int

// The shapes.
const (
	LogTimestampLegacy       LogTimestamp = iota
	LogTimestampISO8601                   // with the offset of the time zone
	LogTimestampMilliseconds              // since 1970
)

var logTimestampNames = names[LogTimestamp]{
	{"legacy", LogTimestampLegacy}, {"iso8601", LogTimestampISO8601}, {"milliseconds", LogTimestampMilliseconds},
}

// RdbVersionCheck says what happens to an RDB file of a version that is not known.
type RdbVersionCheck int

// The choices.
const (
	RdbVersionCheckStrict  RdbVersionCheck = iota // it is refused
	RdbVersionCheckRelaxed                        // it is loaded if it holds nothing that is not known
)

var rdbVersionCheckNames = names[RdbVersionCheck]{
	{"strict", RdbVersionCheckStrict}, {"relaxed", RdbVersionCheckRelaxed},
}

// ReplCompression says how the stream of changes to replicas is compressed.
type ReplCompression int

// The choices.
const (
	ReplCompressionNo ReplCompression = iota
	ReplCompressionYes
	ReplCompressionLZ4
)

var replCompressionNames = names[ReplCompression]{
	{"no", ReplCompressionNo}, {"yes", ReplCompressionYes}, {"lz4", ReplCompressionLZ4},
}

// SlotStats are the things that are counted for each slot of a cluster.
type SlotStats int

// The things; none of them is no.
const (
	SlotStatsCPU SlotStats = 1 << iota
	SlotStatsNet
	SlotStatsMem

	slotStatsAll = SlotStatsCPU | SlotStatsNet | SlotStatsMem
)

var slotStatsNames = names[SlotStats]{
	{"no", 0}, {"yes", slotStatsAll}, {"cpu", SlotStatsCPU}, {"net", SlotStatsNet}, {"mem", SlotStatsMem},
}

// ClusterConfigSave says what a node does that can't write the file with its view of the cluster.
type ClusterConfigSave int

// The choices.
const (
	ClusterConfigSaveSync       ClusterConfigSave = iota // it ends
	ClusterConfigSaveBestEffort                          // it logs that and goes on
)

var clusterConfigSaveNames = names[ClusterConfigSave]{
	{"sync", ClusterConfigSaveSync}, {"best-effort", ClusterConfigSaveBestEffort},
}
