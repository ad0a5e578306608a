package geometry

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
)

const (
	square    = "POLYGON((0 0, 0 10, 10 10, 10 0, 0 0))"
	hole      = "POLYGON((0 0, 0 10, 10 10, 10 0, 0 0), (2 2, 2 8, 8 8, 8 2, 2 2))"
	horseshoe = "POLYGON((0 0, 0 10, 3 10, 3 3, 7 3, 7 10, 10 10, 10 0, 0 0))"
)

func TestRelations(t *testing.T) {
	for _, c := range []struct {
		shape, other string
		within, meet bool
	}{
		{"POINT(5 5)", square, true, true},
		{"POINT(0 5)", square, false, true},
		{"POINT(10 10)", square, false, true},
		{"POINT(11 5)", square, false, false},
		{"POINT(5 5)", hole, false, false},
		{"POINT(1 5)", hole, true, true},
		{"POINT(5 5)", horseshoe, false, false},
		{"POINT(5 2)", horseshoe, true, true},
		{"POINT(3 4)", "POINT(3 4)", false, true},
		{"POINT(3 4)", "POINT(3 5)", false, false},
		{square, "POINT(3 4)", false, true},
		{square, square, true, true},
		{hole, square, true, true},
		{square, hole, false, true},
		{"POLYGON((2 2, 2 8, 8 8, 8 2))", hole, false, true}, // fills the hole
		{"POLYGON((3 3, 3 7, 7 7, 7 3))", hole, false, false},
		{"POLYGON((0 0, 0 5, 5 5, 5 0))", square, true, true}, // shares part of the boundary
		{"POLYGON((0 0, 0 5, 11 5, 5 0))", square, false, true},
		{"POLYGON((10 0, 10 10, 20 10, 20 0))", square, false, true}, // side by side
		{"POLYGON((4 4, 4 9, 6 9, 6 4))", horseshoe, false, false},
		{"POLYGON((0 3, 0 9, 10 9, 10 3))", horseshoe, false, true}, // spans the gap
		{"POLYGON((1 1, 1 2, 9 2, 9 1))", horseshoe, true, true},
		{square, "POLYGON((-5 -5, -5 50, 50 50, 50 -5))", true, true},
	} {
		for _, flat := range []bool{true, false} {
			if !flat && strings.Count(c.shape+c.other, "POLYGON") == 2 {
				continue // on the sphere the edges are great-circle arcs, so the results differ
			}
			for relation, want := range map[string]bool{"WITHIN": c.within, "INTERSECTS": c.meet, "DISJOINT": !c.meet} {
				if got := matches(t, relation, c.shape, c.other, flat); got != want {
					t.Errorf("flat %v: %s %s %s is %v", flat, c.shape, relation, c.other, got)
				}
			}
			if got := matches(t, "CONTAINS", c.other, c.shape, flat); got != c.within {
				t.Errorf("flat %v: %s CONTAINS %s is %v", flat, c.other, c.shape, got)
			}
		}
	}
}

func matches(t *testing.T, relation, of, to string, flat bool) bool {
	t.Helper()
	encoded, err := AppendEncoded(nil, of, flat)
	if err != nil {
		t.Fatal(err)
	}
	f, err := NewMatcher(relation, to, flat)
	if err != nil {
		t.Fatal(err)
	}
	return f.Matches(encoded)
}

func TestSphere(t *testing.T) {
	const north = "POLYGON((0 80, 90 80, 180 80, -90 80))"
	const pacific = "POLYGON((170 -10, 170 10, -170 10, -170 -10))"
	const wide = "POLYGON((0 50, 60 50, 60 40, 0 40))" // its northern edge reaches latitude 53
	for _, c := range []struct {
		of, to string
		want   bool
	}{
		{"POINT(45 89)", north, true},
		{"POINT(0 70)", north, false},
		{"POINT(180 0)", pacific, true},
		{"POINT(-175 5)", pacific, true},
		{"POINT(0 0)", pacific, false},
		{"POINT(30 52)", wide, true},
		{"POINT(30 41)", wide, false},
	} {
		if got := matches(t, "WITHIN", c.of, c.to, false); got != c.want {
			t.Errorf("%s within %s is %v", c.of, c.to, got)
		}
	}
}

// TestAgainstCells checks the predicates against a model that represents each shape as a set of grid cells.
func TestAgainstCells(t *testing.T) {
	r := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	const size = 6
	box := func() (text string, cells [size][size]bool) {
		x, y := r.IntN(size-1), r.IntN(size-1)
		w, h := 1+r.IntN(size-x), 1+r.IntN(size-y)
		w, h = min(w, size-x), min(h, size-y)
		for i := x; i < x+w; i++ {
			for k := y; k < y+h; k++ {
				cells[i][k] = true
			}
		}
		text = fmt.Sprintf("POLYGON((%d %d, %d %d, %d %d, %d %d)", x, y, x, y+h, x+w, y+h, x+w, y)
		if w > 2 && h > 2 && r.IntN(2) == 0 { // a hole
			cells[x+1][y+1] = false
			text += fmt.Sprintf(", (%d %d, %d %d, %d %d, %d %d)", x+1, y+1, x+1, y+2, x+2, y+2, x+2, y+1)
		}
		return text + ")", cells
	}
	for range 2000 {
		a, inA := box()
		b, inB := box()
		within, meet := true, false
		for i := range inA {
			for k := range inA[i] {
				within = within && (!inA[i][k] || inB[i][k])
				meet = meet || (inA[i][k] && inB[i][k])
			}
		}
		if got := matches(t, "WITHIN", a, b, true); got != within {
			t.Fatalf("%s within %s is %v", a, b, got)
		}
		if meet && !matches(t, "INTERSECTS", a, b, true) {
			t.Fatalf("%s INTERSECTS %s = false, want true", a, b)
		}
	}
}

func TestErrors(t *testing.T) {
	for text, want := range map[string]string{
		"FOO": "unknown geometry type",
		"":    "unknown geometry type",
		"POINT(a b)": "bad lexical cast: source type value could not be interpreted as target at 'a' in " +
			"'POINT(a b)'",
		"POINT(1":                            "Expected ')' in 'POINT(1'",
		"POINT 1 2":                          "Expected '(' at '1' in 'POINT 1 2'",
		"POLYGON((0 0, 1 1))":                "invalid geometry: Geometry has too few points",
		"POLYGON((0 0, 1 1, 1 0, 0 1, 0 0))": "invalid geometry: Geometry has invalid self-intersections",
		"POLYGON((1 1, 1 9, 1 5, 9 1, 1 1))": "invalid geometry: Geometry has spikes",
		"POLYGON((1 5, 1 9, 9 1, 1 1, 1 7))": "invalid geometry: Geometry has spikes",
		"POLYGON((0 0, 1 1, inf 0))":         "invalid geometry: Geometry has point(s) with invalid coordinate(s)",
		"POLYGON((" + strings.Repeat("1 2, 3 4, ", maxPoints) + "1 2))": "invalid geometry: " +
			"Geometry has too many points",
	} {
		if _, err := AppendEncoded(nil, text, true); err == nil || err.Error() != want {
			t.Errorf("%.40q: %v", text, err)
		}
	}
	if _, err := AppendEncoded(nil, "POLYGON((0 0, 0 9, 9 9, 9 0, 0 0) (1 1, 1 2, 2 2, 2 1, 1 1))", true); err != nil {
		t.Errorf("a hole without a comma: %v", err)
	}
	if _, err := AppendEncoded(nil, "POLYGON((0 0 0 9, 9 9 9 0, 0 0))", true); err != nil {
		t.Errorf("points without a comma: %v", err)
	}
	if _, err := AppendEncoded(nil, "POLYGON((1 1, 1 9, 1 5, 9 1, 1 1))", false); err == nil {
		t.Error("a spherical polygon with a spike was accepted")
	}
	for _, good := range []string{
		"POLYGON((-100 0, 0 0, 100 0, 0 40, -100 0))",
		"POLYGON((170 10, -180 10, 180 10, -170 10, -170 20, 170 20, 170 10))",
		"POLYGON((0 80, 0 90, 90 90, 90 80, 0 80))",
	} {
		if _, err := AppendEncoded(nil, good, false); err != nil {
			t.Errorf("%s: %v", good, err)
		}
	}
	if n, err := AppendEncoded(nil, "POINT(1)", true); err != nil || len(n) != 2 || n[1] != 0 {
		t.Errorf("POINT(1) is %v, %v", n, err)
	}
}

func FuzzShapes(f *testing.F) {
	f.Add(square, hole)
	f.Add("POINT(1 2)", horseshoe)
	f.Fuzz(func(t *testing.T, a, b string) {
		for _, flat := range []bool{true, false} {
			encoded, err := AppendEncoded(nil, a, flat)
			if err != nil {
				continue
			}
			if finder, err := NewMatcher("WITHIN", b, flat); err == nil {
				finder.Matches(encoded)
			}
		}
	})
}

// Boundaries that coincide on the sphere must be detected as such, despite rounding errors.
func TestSharedMeridian(t *testing.T) {
	r := rand.New(rand.NewPCG(campaign.Seed(t)+3, 4))
	for range 3000 {
		x, y, w, h := r.IntN(300)-150, r.IntN(80)-40, 1+r.IntN(20), 3+r.IntN(20)
		big := fmt.Sprintf("POLYGON((%d %d, %d %d, %d %d, %d %d))", x, y, x, y+h, x+w, y+h, x+w, y)
		small := fmt.Sprintf("POLYGON((%d %d, %d %d, %g %d))", x, y+1, x, y+2, float64(x)+0.5, y+1)
		if !matches(t, "WITHIN", small, big, false) {
			t.Fatalf("%s is not within %s", small, big)
		}
		beside := fmt.Sprintf("POLYGON((%d %d, %d %d, %d %d))", x+w, y+1, x+w, y+2, x+w+1, y+1)
		if !matches(t, "INTERSECTS", beside, big, false) || matches(t, "WITHIN", beside, big, false) {
			t.Fatalf("%s and %s", beside, big)
		}
	}
}

func TestHolesMustLieInside(t *testing.T) {
	const border, hole = "POLYGON((1 1, 1 20, 20 20, 20 1, 1 1), ", "(5 5, 15 5, 15 15, 5 15, 5 5)"
	for holes, want := range map[string]string{
		hole:                                    "",
		hole + ", (16 16, 18 16, 18 18, 16 16)": "",
		"(1 1, 5 3, 3 5, 1 1)":                  "", // touches the outer ring
		"(5 25, 15 25, 15 35, 5 25)":            "outside the outer boundary",
		"(20 20, 25 22, 22 25, 20 20)":          "outside the outer boundary",
		hole + ", (9 9, 11 9, 11 11, 9 9)":      "nested interior rings",
		"(9 9, 11 9, 11 11, 9 9), " + hole:      "nested interior rings",
	} {
		for _, flat := range []bool{true, false} {
			_, err := AppendEncoded(nil, border+holes+")", flat)
			if (err == nil) != (want == "") || (err != nil && !strings.HasSuffix(err.Error(), want)) {
				t.Errorf("%s, flat %v: %v, want %q", holes, flat, err, want)
			}
		}
	}
}

// BenchmarkStar validates the worst-case polygon: it has the maximum number of vertices, and most of its edges overlap
// in x.
func BenchmarkStar(b *testing.B) {
	var corners []string
	for i := range maxPoints {
		y, x := math.Sincos(2 * math.Pi * float64(i) / maxPoints)
		radius := float64(1 + i%2*40)
		corners = append(corners, fmt.Sprint(x*radius, y*radius))
	}
	star := "POLYGON((" + strings.Join(corners, ", ") + "))"
	for b.Loop() {
		if _, err := AppendEncoded(nil, star, true); err != nil {
			b.Fatal(err)
		}
	}
}
