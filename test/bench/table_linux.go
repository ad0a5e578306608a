package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/test/previous"
)

// A table holds the figures of a measurement.
type table struct {
	caption string // what the figures are, and the sizes with which they were measured
	columns []string
	rows    []row
	ratios  bool   // add a column with the first figure divided by the lowest of the others
	beside  int    // the number of columns at the end that the ratio leaves out
	chart   *chart // may be nil
}

// A row has a figure for each column. NaN stands for a figure that does not exist.
type row struct {
	name    string
	figures []float64
}

// compare adds rows to t, which has a column for each subject. measure returns a figure for each name. The subjects
// take turns, in an order that rotates, and the table gets the medians of the rounds.
func compare[T any](t *table, rounds int, subjects []T, names []string, measure func(T) ([]float64, error)) error {
	samples := make([][][]float64, len(subjects)) // by subject, round and name
	for round := range rounds {
		for slot := range subjects {
			i := (round + slot) % len(subjects)
			figures, err := measure(subjects[i])
			if err != nil {
				return fmt.Errorf("%s: %s: %w", names[0], t.columns[i], err)
			}
			samples[i] = append(samples[i], figures)
		}
	}
	for k, name := range names {
		var medians []float64
		for _, subject := range samples {
			var all []float64
			for _, figures := range subject {
				all = append(all, figures[k])
			}
			medians = append(medians, median(all))
		}
		t.add(name, medians...)
	}
	return nil
}

// compareOne is like compare for a single row.
func compareOne[T any](t *table, rounds int, subjects []T, name string, measure func(T) (float64, error)) error {
	return compare(t, rounds, subjects, []string{name}, func(subject T) ([]float64, error) {
		figure, err := measure(subject)
		return []float64{figure}, err
	})
}

func (t *table) add(name string, figures ...float64) {
	t.rows = append(t.rows, row{name, figures})
	progress("%s", t.line(t.rows[len(t.rows)-1]))
}

func (t *table) markdown() string {
	columns := slices.Clone(t.columns)
	if t.ratios {
		columns = append(columns, "Ratio")
	}
	text := fmt.Sprintf("%s\n\n| | %s |\n|---|%s\n",
		t.caption, strings.Join(columns, " | "), strings.Repeat("--:|", len(columns)))
	for _, r := range t.rows {
		text += t.line(r) + "\n"
	}
	return text
}

func (t *table) line(r row) string {
	line := "| " + r.name + " |"
	for _, figure := range r.figures {
		line += " " + formatFigure(figure) + " |"
	}
	if t.ratios {
		line += fmt.Sprintf(" **%.2f** |", t.ratio(r))
	}
	return line
}

func (t *table) ratio(r row) float64 {
	return r.figures[0] / slices.Min(r.figures[1:len(r.figures)-t.beside])
}

// checkRegressions returns an error for each cost that is a fifth above that of the previous release.
func checkRegressions(tables []*table) (err error) {
	const limit = 1.2
	for _, t := range tables {
		if !t.ratios || t.columns[1] != previous.Name {
			continue
		}
		for _, r := range t.rows {
			if ratio := t.ratio(r); ratio >= limit {
				err = errors.Join(err, fmt.Errorf("%s: %.2f times the cost of the previous release", r.name, ratio))
			}
		}
	}
	return err
}

// formatFigure formats a number with three significant digits, or as an integer if it has more.
func formatFigure(f float64) string {
	switch abs := math.Abs(f); {
	case math.IsNaN(f):
		return "n/a"
	case abs >= 100 || f == 0:
		return thousands(int(math.Round(f)))
	case abs >= 10:
		return fmt.Sprintf("%.1f", f)
	case abs >= 1:
		return fmt.Sprintf("%.2f", f)
	}
	return fmt.Sprintf("%.3f", f)
}

// thousands formats n with commas between groups of three digits.
func thousands(n int) string {
	if n > -1000 && n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", thousands(n/1000), max(n, -n)%1000)
}

// median returns NaN if v is empty.
func median(v []float64) float64 {
	if len(v) == 0 {
		return math.NaN()
	}
	v = slices.Sorted(slices.Values(v))
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func mib(bytes int64) float64 { return float64(bytes) / (1 << 20) }

// updatePage replaces a section of a Markdown file, and writes the charts of its tables to the folder "charts" beside
// the file.
func updatePage(path, section, text string, tables []*table) error {
	old, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	page, err := replaceSection(string(old), section, text)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	for _, t := range tables {
		if t.chart == nil {
			continue
		}
		dir := filepath.Join(filepath.Dir(path), "charts")
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, section+".svg"), []byte(t.svg()), 0o644); err != nil {
			return err
		}
	}
	return os.WriteFile(path, []byte(page), 0o644)
}

// replaceSection replaces the text between the two comments that mark a section.
func replaceSection(page, section, text string) (string, error) {
	begin, end := "<!-- bench "+section+" -->\n", "<!-- end of "+section+" -->\n"
	before, rest, _ := strings.Cut(page, begin)
	_, after, found := strings.Cut(rest, end)
	if !found {
		return "", fmt.Errorf("the lines %q and %q are missing", begin, end)
	}
	return before + begin + "\n" + text + "\n" + end + after, nil
}
