package cli

import (
	"math"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
	"vermilion/internal/tools/remote"
)

// optionTable defines the options that take at most one argument.
var optionTable = map[string]option{
	"--help": {false, func(*Options, string) error { return &usageRequest{0} }},

	// Connection and authentication.
	"-h":                {true, func(o *Options, arg string) error { o.Host = remote.Unbracket(arg); return nil }},
	"-p":                {true, setPort},
	"-t":                {true, setTimeout},
	"-4":                {false, flag(func(o *Options) *bool { return &o.Dial.IPv4 })},
	"-6":                {false, flag(func(o *Options) *bool { return &o.Dial.IPv6 })},
	"--mptcp":           {false, flag(func(o *Options) *bool { return &o.Dial.MPTCP })},
	"--name":            {true, text(func(o *Options) *string { return &o.Name })},
	"-s":                {true, text(func(o *Options) *string { return &o.Socket })},
	"-n":                {true, number(func(o *Options) *int { return &o.DB })},
	"-u":                {true, (*Options).parseURI},
	"-a":                {true, setPass},
	"--pass":            {true, setPass},
	"--password-file":   {true, setPassFromFile},
	"--user":            {true, func(o *Options, arg string) error { o.User, o.HasUser = arg, true; return nil }},
	"--askpass":         {false, flag(func(o *Options) *bool { return &o.AskPass })},
	"--no-auth-warning": {false, flag(func(o *Options) *bool { return &o.NoWarn })},
	"--tls":             {false, flag(func(o *Options) *bool { return &o.TLS.On })},
	"--sni":             {true, text(func(o *Options) *string { return &o.TLS.SNI })},
	"--cacert":          {true, text(func(o *Options) *string { return &o.TLS.CACert })},
	"--cacertdir":       {true, text(func(o *Options) *string { return &o.TLS.CACertDir })},
	"--cert":            {true, text(func(o *Options) *string { return &o.TLS.Cert })},
	"--key":             {true, text(func(o *Options) *string { return &o.TLS.Key })},
	"--insecure":        {false, flag(func(o *Options) *bool { return &o.TLS.Insecure })},
	"--tls-ciphers":     {true, text(func(o *Options) *string { return &o.TLS.Ciphers })},
	"--tls-ciphersuites": {true, text(func(o *Options) *string {
		return &o.TLS.CipherSuites
	})},

	// Sending commands.
	"-2": {false, flag(func(o *Options) *bool { return &o.RESP2 })},
	"-3": {set: func(o *Options, _ string) error { o.RESP3 = 1; return nil }},
	"-c": {false, flag(func(o *Options) *bool { return &o.FollowRedirect })},
	"-r": {true, func(o *Options, arg string) error { return parseInt(&o.Repeat, arg, math.MinInt64, math.MaxInt64) }},
	"-i": {true, setInterval},
	"-x": {false, flag(func(o *Options) *bool { return &o.StdinLast })},
	"-X": {true, func(o *Options, arg string) error { o.StdinTag, o.HasTag = arg, true; return nil }},
	"-e": {false, flag(func(o *Options) *bool { return &o.ExitOnError })},
	"--quoted-input": {false, flag(func(o *Options) *bool {
		return &o.QuotedInput
	})},

	// Output format.
	"--raw":         {false, output(Raw)},
	"--no-raw":      {false, output(Standard)},
	"--csv":         {false, output(CSV)},
	"--json":        {false, output(JSON)},
	"--quoted-json": {false, output(QuotedJSON)},
	"-d":            {true, text(func(o *Options) *string { return &o.ElementDelimiter })},
	"-D":            {true, text(func(o *Options) *string { return &o.ReplyDelimiter })},
	"--show-pushes": {true, setPushes},
	"--mono":        {false, flag(func(o *Options) *bool { return &o.Mono })},
	"--verbose":     {false, flag(func(o *Options) *bool { return &o.Verbose })},

	// Modes.
	"--latency":         {false, flag(func(o *Options) *bool { return &o.Latency })},
	"--latency-history": {false, flag(func(o *Options) *bool { return &o.LatencyHistory })},
	"--latency-dist":    {false, flag(func(o *Options) *bool { return &o.LatencyDist })},
	"--lru-test": {true, func(o *Options, arg string) error {
		o.LRUTest = true
		return parseInt(&o.LRUKeys, arg, math.MinInt64, math.MaxInt64)
	}},
	"--intrinsic-latency": {true, func(o *Options, arg string) error {
		o.Intrinsic = true
		return parseInt(&o.IntrinsicSec, arg, 0, math.MaxInt32)
	}},
	"--replica":         {false, flag(func(o *Options) *bool { return &o.Replica })},
	"--slave":           {false, flag(func(o *Options) *bool { return &o.Replica })},
	"--rdb":             {true, file("--rdb", func(o *Options) *string { return &o.RDB })},
	"--functions-rdb":   {true, file("--functions-rdb", func(o *Options) *string { return &o.FunctionsRDB })},
	"--pipe":            {false, flag(func(o *Options) *bool { return &o.Pipe })},
	"--pipe-timeout":    {true, number(func(o *Options) *int { return &o.PipeTimeoutSec })},
	"--bigkeys":         {false, flag(func(o *Options) *bool { return &o.BigKeys })},
	"--memkeys":         {set: func(o *Options, _ string) error { o.MemKeys, o.MemSamples = true, -1; return nil }},
	"--memkeys-samples": {true, samples("--memkeys-samples", func(o *Options) *bool { return &o.MemKeys })},
	"--keystats":        {set: func(o *Options, _ string) error { o.KeyStats, o.MemSamples = true, -1; return nil }},
	"--keystats-samples": {true, samples("--keystats-samples", func(o *Options) *bool {
		return &o.KeyStats
	})},
	"--top":     {true, unsigned("--top", func(o *Options) *uint64 { return &o.Top })},
	"--cursor":  {true, unsigned("--cursor", func(o *Options) *uint64 { return &o.Cursor })},
	"--count":   {true, number(func(o *Options) *int { return &o.Count })},
	"--hotkeys": {false, flag(func(o *Options) *bool { return &o.HotKeys })},
	"--hotkeys-count": {true, func(o *Options, arg string) error {
		o.HotKeys = true
		return parseInt(&o.HotKeysCount, arg, math.MinInt32, math.MaxInt32)
	}},
	"--stat":           {false, flag(func(o *Options) *bool { return &o.Stat })},
	"--scan":           {false, flag(func(o *Options) *bool { return &o.Scan })},
	"--pattern":        {true, func(o *Options, arg string) error { o.Pattern, o.HasPattern = arg, true; return nil }},
	"--quoted-pattern": {true, setQuotedPattern},
	"--eval":           {true, file("--eval", func(o *Options) *string { return &o.Eval })},
	"--ldb":            {set: func(o *Options, _ string) error { o.LDB, o.Output = true, Raw; return nil }},
	"--ldb-sync-mode": {set: func(o *Options, _ string) error {
		o.LDB = true
		o.LDBSync = true
		o.Output = Raw
		return nil
	}},
	"--version": {false, flag(func(o *Options) *bool { return &o.Version })},
	"-v":        {false, flag(func(o *Options) *bool { return &o.Version })},

	// Cluster manager options, which are ignored without --cluster.
	"--cluster-only-masters":  {false, flag(func(o *Options) *bool { return &o.Cluster.OnlyMasters })},
	"--cluster-only-replicas": {false, flag(func(o *Options) *bool { return &o.Cluster.OnlyReplicas })},
	"--cluster-replicas":      {true, number(func(o *Options) *int { return &o.Cluster.Replicas })},
	"--cluster-master-id":     {true, text(func(o *Options) *string { return &o.Cluster.MasterID })},
	"--cluster-from":          {true, text(func(o *Options) *string { return &o.Cluster.From })},
	"--cluster-to":            {true, text(func(o *Options) *string { return &o.Cluster.To })},
	"--cluster-from-user":     {true, text(func(o *Options) *string { return &o.Cluster.FromUser })},
	"--cluster-from-pass":     {true, text(func(o *Options) *string { return &o.Cluster.FromPass })},
	"--cluster-from-askpass":  {false, flag(func(o *Options) *bool { return &o.Cluster.FromAskPass })},
	"--cluster-slots":         {true, number(func(o *Options) *int { return &o.Cluster.Slots })},
	"--cluster-timeout":       {true, number(func(o *Options) *int { return &o.Cluster.TimeoutMs })},
	"--cluster-pipeline":      {true, number(func(o *Options) *int { return &o.Cluster.Pipeline })},
	"--cluster-threshold": {true, func(o *Options, arg string) error {
		return parseFloat(&o.Cluster.Threshold, arg)
	}},
	"--cluster-yes":                    {false, flag(func(o *Options) *bool { return &o.Cluster.Yes })},
	"--cluster-simulate":               {false, flag(func(o *Options) *bool { return &o.Cluster.Simulate })},
	"--cluster-replace":                {false, flag(func(o *Options) *bool { return &o.Cluster.Replace })},
	"--cluster-copy":                   {false, flag(func(o *Options) *bool { return &o.Cluster.Copy })},
	"--cluster-slave":                  {false, flag(func(o *Options) *bool { return &o.Cluster.AsReplica })},
	"--cluster-use-empty-masters":      {false, flag(func(o *Options) *bool { return &o.Cluster.UseEmpty })},
	"--cluster-search-multiple-owners": {false, flag(func(o *Options) *bool { return &o.Cluster.SearchOwners })},
	"--cluster-fix-with-unreachable-masters": {false, flag(func(o *Options) *bool {
		return &o.Cluster.FixUnreachable
	})},
	"--cluster-use-atomic-slot-migration": {false, flag(func(o *Options) *bool { return &o.Cluster.AtomicOnly })},

	"--by":                  {true, setRebalanceBy},
	"--cluster-by":          {true, setRebalanceBy},
	"--cluster-sample-time": {true, number(func(o *Options) *int { return &o.Cluster.SampleMs })},
}

// listTable defines the options that take any number of arguments. Each function returns the number of arguments that
// it consumed.
var listTable = map[string]func(o *Options, args []string) (consumed int, err error){
	"--cluster":        (*Options).parseClusterCommand,
	"--cluster-weight": (*Options).parseClusterWeights,
}

// flag returns the setter of a boolean option. Likewise, text and number return setters of string and integer options.
func flag(field func(*Options) *bool) func(*Options, string) error {
	return func(o *Options, _ string) error { *field(o) = true; return nil }
}

func text(field func(*Options) *string) func(*Options, string) error {
	return func(o *Options, arg string) error { *field(o) = arg; return nil }
}

func number(field func(*Options) *int) func(*Options, string) error {
	return func(o *Options, arg string) error { return parseInt(field(o), arg, math.MinInt32, math.MaxInt32) }
}

// file returns the setter of an option that takes a file name, such as --rdb. It rejects an empty name, because an
// empty field in Options means that the option was not given.
func file(name string, field func(*Options) *string) func(*Options, string) error {
	return func(o *Options, arg string) error {
		if arg == "" {
			return fail("Empty file name after '%s'\n", name)
		}
		*field(o) = arg
		return nil
	}
}

// samples returns the setter of an option such as --memkeys-samples, which both selects a mode and sets the number of
// elements to sample per key.
func samples(name string, mode func(*Options) *bool) func(*Options, string) error {
	return func(o *Options, arg string) error {
		n, err := strconv.ParseInt(arg, 10, 64)
		switch {
		case err != nil:
			return fail("%s conversion error.\n", name)
		case n < 0:
			return fail("%s value should be positive.\n", name)
		}
		*mode(o), o.MemSamples = true, n
		return nil
	}
}

// unsigned returns the setter of an option that takes a non-negative integer.
func unsigned(name string, field func(*Options) *uint64) func(*Options, string) error {
	return func(o *Options, arg string) error {
		digits, negative := strings.CutPrefix(arg, "-")
		n, err := strconv.ParseUint(digits, 10, 64)
		switch {
		case err != nil:
			return fail("%s conversion error.\n", name)
		case negative && n != 0:
			return fail("%s should be followed by a positive integer.\n", name)
		}
		*field(o) = n
		return nil
	}
}

func setPort(o *Options, arg string) error { return parseInt(&o.Port, arg, 0, math.MaxUint16) }

func setInterval(o *Options, arg string) error {
	var seconds float64
	err := parseFloat(&seconds, arg)
	o.IntervalUs = micros(seconds)
	return err
}

func setTimeout(o *Options, arg string) error {
	seconds, err := strconv.ParseFloat(arg, 64)
	if err != nil || !(seconds >= 0) {
		return fail("Invalid connection timeout for -t.\n")
	}
	o.Dial.Timeout = time.Duration(seconds * float64(time.Second))
	return nil
}

// output returns the setter of an option that selects an output format.
func output(format Output) func(*Options, string) error {
	return func(o *Options, _ string) error {
		o.Output = format
		// JSON output prefers RESP3, which distinguishes maps from arrays. If -3 was given, RESP3 remains required.
		if (format == JSON || format == QuotedJSON) && o.RESP3 == 0 {
			o.RESP3 = 2
		}
		return nil
	}
}

func setPass(o *Options, arg string) error {
	o.Pass, o.HasPass = arg, true
	return nil
}

func setPassFromFile(o *Options, path string) error {
	password, err := textfile.ReadSecret(path)
	if err != nil {
		return fail("Can't read the password: %s\n", err)
	}
	o.NoWarn = true
	return setPass(o, password)
}

func setQuotedPattern(o *Options, arg string) error {
	words, ok := words.Strings(arg)
	if !ok || len(words) != 1 {
		return fail("Invalid quoted string specified for --quoted-pattern%s.\n", textfile.Hint(arg))
	}
	o.Pattern, o.HasPattern = string(words[0]), true
	return nil
}
