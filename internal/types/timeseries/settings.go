package timeseries

import (
	"bytes"
	"slices"
	"strconv"

	"vermilion/internal/base/num"
)

const (
	errLabels            Error = "ERR TSDB: Couldn't parse LABELS"
	errRetention         Error = "ERR TSDB: Couldn't parse RETENTION"
	errNegativeRetention Error = "TSDB: Couldn't parse RETENTION"
	errChunkSize         Error = "ERR TSDB: Couldn't parse CHUNK_SIZE"
	errChunkSizeRange    Error = "ERR TSDB: CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]"
	errEncoding          Error = "ERR TSDB: unknown ENCODING parameter"
	errNoPolicy          Error = "ERR TSDB: Couldn't parse DUPLICATE_POLICY"
	errPolicy            Error = "ERR TSDB: Unknown DUPLICATE_POLICY"
	errIgnore            Error = "ERR TSDB: Couldn't parse IGNORE"
	errNegativeIgnore    Error = "ERR TSDB: IGNORE arguments cannot be negative"
)

// ParseLabels parses the option LABELS, which takes all remaining arguments, and reports whether it is present.
func ParseLabels(options [][]byte) (labels Labels, found bool, err error) {
	args, found := After(options, "labels")
	for ; len(args) >= 2; args = args[2:] {
		if len(args[0]) == 0 || len(args[1]) == 0 || bytes.ContainsAny(args[1], "(),") {
			return nil, true, errLabels
		}
		labels = labels.Append(args[0], args[1])
	}
	return labels, found, nil
}

// optionKeywords are the options of the commands that take LABELS.
var optionKeywords = []string{
	"RETENTION", "CHUNK_SIZE", "ENCODING", "UNCOMPRESSED", "DUPLICATE_POLICY", "ON_DUPLICATE", "IGNORE", "TIMESTAMP",
}

// WithoutLabels returns the arguments in which to look for options other than LABELS. Labels should come last, but
// client libraries put some options after them. So a keyword in upper case that stands in place of the name of any
// label but the first is an option.
func WithoutLabels(options [][]byte) [][]byte {
	at := IndexOf(options, "labels")
	if at < 0 {
		return options
	}
	step := 2
	if len(options[at+1:])%2 != 0 { // these are not all pairs, so an option may be in any place
		step = 1
	}
	for i := at + 3; i < len(options); i += step {
		if slices.Contains(optionKeywords, string(options[i])) {
			return slices.Concat(options[:at], options[i:])
		}
	}
	return options[:at]
}

// Parse overrides the settings with the options of TS.CREATE, other than LABELS. The error is an Error.
func (s *Settings) Parse(options [][]byte) (err error) {
	options = WithoutLabels(options)
	if args, found := After(options, "retention"); found {
		var ok bool
		if s.Retention, ok = intAt(args, 0); !ok {
			return errRetention
		}
		if s.Retention < 0 {
			return errNegativeRetention
		}
	}
	if args, found := After(options, "chunk_size"); found {
		size, ok := intAt(args, 0)
		if !ok {
			return errChunkSize
		}
		if size < MinChunkSize || size > MaxChunkSize || size%8 != 0 {
			return errChunkSizeRange
		}
		s.ChunkSize = int(size)
	}
	if err := s.parseEncoding(options); err != nil {
		return err
	}
	if s.Duplicates, err = ParsePolicyOption(options, "duplicate_policy", s.Duplicates); err != nil {
		return err
	}
	return s.parseIgnore(options)
}

func (s *Settings) parseEncoding(options [][]byte) error {
	switch args, found := After(options, "encoding"); {
	case !found: // older versions had no keyword
		s.Uncompressed = s.Uncompressed || IndexOf(options, "uncompressed") >= 0
	case len(args) == 0:
		return ErrArity
	case equalFold(args[0], "uncompressed"):
		s.Uncompressed = true
	case equalFold(args[0], "compressed"):
		s.Uncompressed = false
	default:
		return errEncoding
	}
	return nil
}

// ParsePolicyOption returns the duplicate policy that follows the keyword, or fallback if the keyword is absent.
func ParsePolicyOption(options [][]byte, keyword string, fallback DuplicatePolicy) (DuplicatePolicy, error) {
	args, found := After(WithoutLabels(options), keyword)
	if !found {
		return fallback, nil
	}
	if len(args) == 0 {
		return NoPolicy, errNoPolicy
	}
	policy, ok := ParseDuplicatePolicy(args[0])
	if !ok {
		return NoPolicy, errPolicy
	}
	return policy, nil
}

func (s *Settings) parseIgnore(options [][]byte) error {
	args, found := After(options, "ignore")
	if !found {
		return nil
	}
	var ok bool
	if s.IgnoreTime, ok = intAt(args, 0); !ok || len(args) < 2 {
		return errIgnore
	}
	if s.IgnoreValue, ok = num.ParseFloat(args[1]); !ok {
		return errIgnore
	}
	if s.IgnoreTime < 0 || s.IgnoreValue < 0 {
		return errNegativeIgnore
	}
	return nil
}

// Encoding returns the name of the chunks' encoding.
func (s Settings) Encoding() string {
	if s.Uncompressed {
		return "uncompressed"
	}
	return "compressed"
}

// AppendOptions appends options to args from which Parse restores all settings, whatever the defaults are.
func (s Settings) AppendOptions(args [][]byte) [][]byte {
	for _, word := range [...]string{
		"RETENTION", strconv.FormatInt(s.Retention, 10),
		"CHUNK_SIZE", strconv.Itoa(s.ChunkSize),
		"ENCODING", s.Encoding(),
		"DUPLICATE_POLICY", s.Duplicates.String(),
		"IGNORE", strconv.FormatInt(s.IgnoreTime, 10), string(num.AppendShortest(nil, s.IgnoreValue)),
	} {
		args = append(args, []byte(word))
	}
	return args
}
