package differential

import (
	"bufio"
	"bytes"
	"regexp"
	"slices"
	"strings"

	"vermilion/test/oracle"
)

// Same reports whether two replies match under the step's comparison mode.
func (s Step) Same(a, b oracle.Reply) bool {
	if bytes.Equal(a.Raw, b.Raw) {
		return true
	}
	if s.Mode == Ignore {
		return true
	}
	if len(s.Argv) != 0 && repliesWithScores.MatchString(s.Argv[0]) {
		a, b = withoutNegativeZero(a), withoutNegativeZero(b)
		if bytes.Equal(a.Raw, b.Raw) {
			return true
		}
	}
	if a.IsError() || b.IsError() {
		return s.Mode == Code && a.IsError() && b.IsError() && code(a) == code(b)
	}
	switch s.Mode {
	case Unordered:
		return a.Type == b.Type && slices.Equal(elements(a, a.Type == '%'), elements(b, b.Type == '%'))
	case Pairs:
		return a.Type == b.Type && slices.Equal(elements(a, isFlat(a)), elements(b, isFlat(b)))
	case Near:
		return near(a, b, s.Near)
	case Code:
		return s.Near != 0 && near(a, b, s.Near)
	case Names:
		return slices.Equal(names(a), names(b))
	case Kind:
		return true
	case Shape:
		return sameShape(a, b)
	}
	return false
}

var (
	repliesWithScores = regexp.MustCompile(`(?i)^(b?z|exec$)`)
	negativeZero      = strings.NewReplacer("$2\r\n-0\r\n", "$1\r\n0\r\n", ",-0\r\n", ",0\r\n")
)

// withoutNegativeZero replaces the score -0 in a reply with 0; see TestDiffNegativeZero.
func withoutNegativeZero(r oracle.Reply) oracle.Reply {
	changed, err := oracle.ReadReply(bufio.NewReader(strings.NewReader(negativeZero.Replace(string(r.Raw)))))
	if err != nil { // the text was part of a longer string
		return r
	}
	return changed
}

// code returns the first word of an error reply.
func code(r oracle.Reply) string {
	word, _, _ := strings.Cut(string(r.Text), " ")
	return word
}

// isFlat reports whether r holds pairs as alternating elements rather than as two-element arrays.
func isFlat(r oracle.Reply) bool {
	return r.Type == '%' || (len(r.Elems) > 0 && len(r.Elems[0].Elems) == 0)
}

// elements returns an aggregate's elements in sorted order. If asPairs is true, it sorts and returns consecutive pairs
// of elements.
func elements(r oracle.Reply, asPairs bool) []string {
	var list []string
	for i := 0; i < len(r.Elems); i++ {
		text := string(r.Elems[i].Raw)
		if asPairs && i+1 < len(r.Elems) {
			i++
			text += string(r.Elems[i].Raw)
		}
		list = append(list, text)
	}
	slices.Sort(list)
	return list
}

// reports whether a and b are equal, except that integers may differ by up to tolerance.
func near(a, b oracle.Reply, tolerance int64) bool {
	if a.Type != b.Type || len(a.Elems) != len(b.Elems) {
		return false
	}
	for i := range a.Elems {
		if !near(a.Elems[i], b.Elems[i], tolerance) {
			return false
		}
	}
	if bytes.Equal(a.Text, b.Text) {
		return true
	}
	m, ok1 := a.Int()
	n, ok2 := b.Int()
	// A negative result means that there is no TTL, so it never matches an actual TTL.
	return ok1 && ok2 && (m < 0) == (n < 0) && max(m-n, n-m) <= tolerance
}

func sameShape(a, b oracle.Reply) bool {
	return a.Type == b.Type && a.Null == b.Null && slices.EqualFunc(withoutModules(a), withoutModules(b), sameShape)
}

// withoutModules returns the elements of r. If r is a reply to HELLO, its list of modules is emptied, because the
// reference servers run without the modules that Vermilion has built in.
func withoutModules(r oracle.Reply) []oracle.Reply {
	elems := slices.Clone(r.Elems)
	if last := len(elems) - 1; last > 0 && string(elems[last-1].Text) == "modules" {
		elems[last].Elems = nil
	}
	return elems
}

// newerStats lists the MEMORY STATS fields that were added after Redis 8.0.
var newerStats = []string{"clients.normal.shared", "clients.normal.unshared"}

// names returns the field names in a reply. For a map, these are the keys, sorted. For text such as INFO, they are the
// field names in their original order.
func names(r oracle.Reply) []string {
	var list []string
	if r.Elems != nil {
		for i := 0; i < len(r.Elems); i += 2 {
			if !slices.Contains(newerStats, string(r.Elems[i].Text)) {
				list = append(list, r.Elems[i].String())
			}
		}
		slices.Sort(list)
		return list
	}
	for line := range strings.Lines(string(r.Text)) {
		line = strings.TrimRight(line, "\r\n")
		if strings.HasPrefix(line, "#") || !strings.ContainsAny(line, ":=") {
			list = append(list, line)
			continue
		}
		if name, _, ok := strings.Cut(line, ":"); ok && !strings.Contains(name, "=") {
			if !slices.Contains(extraInfoFields, name) && name != "repl_lineage" { // only once data was replicated
				list = append(list, name)
			}
			continue
		}
		for field := range strings.FieldsSeq(line) {
			name, _, _ := strings.Cut(field, "=")
			list = append(list, name)
		}
	}
	return list
}

// extraInfoFields lists the INFO fields that only Vermilion has; see TestDiffExtraInfoFields.
var extraInfoFields = strings.Fields(`
	vermilion_version event_loops_active config_overrides connected_backups repl_move_notes
	journal_enabled journal_active journal_last_write_status journal_current_size
	repl_write_hold repl_rollback_state repl_kept_copies repl_kept_copies_bytes
	compressed_values compressed_values_plain_bytes compressed_values_bytes compression_saved_bytes
	compression_dictionaries compression_dictionary_bytes
	total_compressions total_decompressions compression_cpu_milliseconds decompression_cpu_milliseconds
	definition_load_errors repl_first_failure import_mode implicit_maxmemory
	cache_databases cache_policy used_memory_cache cache_cold_bytes cache_hits cache_misses
	expiry_stream_entries expiry_stream_dropped_entries expiry_stream_delays
	unauthenticated_connections unauthenticated_memory unauthenticated_memory_limit
	unauthenticated_evictions unauthenticated_timeouts
`)
