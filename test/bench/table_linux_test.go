package main

import (
	"encoding/xml"
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"vermilion/test/previous"
)

func TestCompare(t *testing.T) {
	result := &table{caption: "Caption.", columns: []string{"a", "b", "c"}, ratios: true}
	var order []int
	samples := [][]float64{{9, 1, 2}, {4000, 1_234_567, 1_234_567}, {8, 8, 0}}
	err := compareOne(result, 3, []int{0, 1, 2}, "row", func(i int) (float64, error) {
		order = append(order, i)
		return samples[i][(len(order)-1)/3], nil
	})
	want := "Caption.\n\n| | a | b | c | Ratio |\n|---|--:|--:|--:|--:|\n| row | 2.00 | 1,234,567 | 8.00 | **0.25** |\n"
	if got := result.markdown(); err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	if !slices.Equal(order, []int{0, 1, 2, 1, 2, 0, 2, 0, 1}) {
		t.Errorf("the order is %v, which does not rotate", order)
	}
}

func TestRegressions(t *testing.T) {
	rows := []row{{"equal", []float64{10, 10}}, {"noisy", []float64{11.9, 10}}, {"dearer", []float64{12, 10}}}
	err := checkRegressions([]*table{
		{columns: []string{"Vermilion", previous.Name}, ratios: true, rows: rows},
		{columns: []string{"Vermilion", previous.Name}, rows: rows}, // more may be better
		{columns: []string{"Compression on", "Compression off"}, ratios: true, rows: rows},
	})
	if want := "dearer: 1.20 times the cost of the previous release"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestFeaturesSortByWorseRatio(t *testing.T) {
	none := math.NaN()
	rows := []row{
		growthRow(row{"no peer", []float64{1, none, none}}, row{"", []float64{10, none, none}}),
		growthRow(row{"linear", []float64{3, 2, 6}}, row{"", []float64{30, 20, 60}}),
		growthRow(row{"quadratic", []float64{1, none, 2}}, row{"", []float64{100, none, 20}}),
	}
	sortByRatio(rows)
	for i, want := range []string{
		"| quadratic | 1.00 | n/a | 2.00 | 0.500 | 5.00 | 100 |",
		"| linear | 3.00 | 2.00 | 6.00 | 1.50 | 1.50 | 10.0 |",
		"| no peer | 1.00 | n/a | n/a | n/a | n/a | 10.0 |",
	} {
		if got := new(table).line(rows[i]); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// TestUpdatePage checks that a run replaces only the sections that succeed, and draws their charts.
func TestUpdatePage(t *testing.T) {
	const first = "Text.\n<!-- bench bad -->\nkept\n<!-- end of bad -->\nMore text.\n<!-- bench good -->\n"
	const last = "<!-- end of good -->\nLast text.\n"
	dir := t.TempDir()
	b := &bench{page: filepath.Join(dir, "page.md")}
	if err := os.WriteFile(b.page, []byte(first+"old\n"+last), 0o644); err != nil {
		t.Fatal(err)
	}
	good := func(*bench) ([]*table, error) {
		return []*table{{caption: "Caption.", columns: []string{"a", "b"},
			chart: &chart{title: "<&>", rows: []string{"x"}},
			rows:  []row{{"x", []float64{math.NaN(), 12}}, {"y", []float64{0, 0.5}}}}}, nil
	}
	bad := func(*bench) ([]*table, error) { return nil, errors.New("planted") }
	err := b.runSections([]section{{"bad", bad}, {"unmarked", good}, {"good", good}}, "command", "machine")
	if err == nil || !strings.HasSuffix(err.Error(), ": bad unmarked") {
		t.Errorf("got the error %v, want one that names two sections", err)
	}
	page, _ := os.ReadFile(b.page)
	want := first + "\nCaption.\n\n| | a | b |\n|---|--:|--:|\n| x | n/a | 12.0 |\n| y | 0 | 0.500 |\n\n" +
		"<sub>`command good`"
	if !strings.HasPrefix(string(page), want) || !strings.HasSuffix(string(page), "; machine.</sub>\n\n"+last) {
		t.Errorf("the page is:\n%s", page)
	}
	image, _ := os.ReadFile(filepath.Join(dir, "charts", "good.svg"))
	var svg struct {
		Texts []string `xml:"text"`
	}
	err = xml.Unmarshal(image, &svg)
	if err != nil || !slices.Equal(svg.Texts[2:], []string{"a", "b", "x", "n/a", "12.0"}) {
		t.Errorf("the chart has the texts %q, %v", svg.Texts, err)
	}
}

func TestPageHasAllSections(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/benchmarks.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range pageSections {
		if _, err := replaceSection(string(page), s.name, ""); err != nil {
			t.Error(err)
		}
	}
}
