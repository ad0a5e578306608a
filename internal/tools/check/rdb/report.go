package rdb

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"text/tabwriter"
)

// reportedPrefixes is the number of prefixes in the text report. The JSON report has all prefixes.
const reportedPrefixes = 20

// report prints the statistics as text or JSON.
func (s *stats) report(out io.Writer) {
	if s.opt.json {
		e := json.NewEncoder(out)
		e.SetIndent("", "  ")
		e.SetEscapeHTML(false)
		_ = e.Encode(s) // Main reports a write error
		return
	}
	fmt.Fprintf(out, "RDB version %d, %d bytes", s.Version, s.FileBytes)
	if !s.Complete {
		fmt.Fprint(out, " before the corruption")
	}
	fmt.Fprintf(out, "\n")
	for _, name := range slices.Sorted(maps.Keys(s.Aux)) {
		fmt.Fprintf(out, "%s: %s\n", printable(name), printable(s.Aux[name]))
	}
	if s.Functions > 0 {
		fmt.Fprintf(out, "function libraries: %d\n", s.Functions)
	}
	s.table(out, "type", s.Types)
	s.table(out, "encoding", s.Encodings)
	s.table(out, "database", s.DBs)
	s.table(out, "expires", s.Expiry)
	shown := s.Prefixes
	if len(shown) > reportedPrefixes {
		shown = shown[:reportedPrefixes]
	}
	s.table(out, "prefix", shown)
	if more := len(s.Prefixes) - len(shown); more > 0 {
		fmt.Fprintf(out, "and %d more prefixes (--json has all)\n", more)
	}
	s.bigTable(out)
	s.Saving.report(out)
}

func (s saving) report(out io.Writer) {
	if s.SavedBytes <= 0 {
		fmt.Fprintln(out, "\nvalue-compression would save no memory")
		return
	}
	fmt.Fprintf(out, "\nvalue-compression would save about %d bytes of memory\n", s.SavedBytes)
	fmt.Fprintf(out, "%d values would shrink from %d to %d bytes (%.0f%%), with %d bytes of dictionaries\n",
		s.Values, s.PlainBytes, s.Bytes, 100*float64(s.Bytes)/float64(s.PlainBytes), s.DictionaryBytes)
}

func (s *stats) table(out io.Writer, title string, rows []namedTotals) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(w, "\nkeys\tbytes\t%%\tbytes/key\telements\texpiring\texpired\t  %s\n", title)
	line := func(name string, a totals) {
		percent := 100 * float64(a.Bytes) / float64(max(s.Total.Bytes, 1))
		fmt.Fprintf(w, "%d\t%d\t%.1f\t%d\t%d\t%d\t%d\t  %s\n",
			a.Keys, a.Bytes, percent, a.Bytes/max(a.Keys, 1), a.Elements, a.Expiring, a.Expired, name)
	}
	for _, r := range rows {
		name := printable(r.Name)
		if name == "" {
			name = "(none)"
		}
		line(name, r.totals)
	}
	line("total", s.Total)
	w.Flush()
}

func (s *stats) bigTable(out io.Writer) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(w, "\nbytes\telements\tdb\t  encoding  biggest keys\n")
	for _, k := range s.Biggest {
		fmt.Fprintf(w, "%d\t%d\t%d\t  %s  %s\n", k.Bytes, k.Elements, k.DB, k.Encoding, printable(k.Key))
	}
	w.Flush()
}

// printable returns s unchanged if it needs no escaping, and quoted otherwise.
func printable(s string) string {
	if q := strconv.Quote(s); q[1:len(q)-1] != s {
		return q
	}
	return s
}
