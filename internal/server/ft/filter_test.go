package ft_test

import (
	"testing"

	"vermilion/internal/server/servertest"
)

// An empty string in FILTER or GEOFILTER means 0 in dialect 1, and is an error in later dialects.
func TestEmptyNumberInFilter(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create i schema n numeric place geo", "OK")
		c.Want("hset d n 0 place 0,51", "2")
		for _, filter := range [][]string{{"FILTER", "n", "", ""}, {"GEOFILTER", "place", "", "51", "1", "km"}} {
			for dialect, want := range map[string]string{
				"1": `[:1 "d"]`, "2": `-"SEARCH_PARSE_ARGS Numeric/Geo filter value/s cannot be empty"`,
			} {
				argv := append(append([]string{"FT.SEARCH", "i", "*", "NOCONTENT"}, filter...), "DIALECT", dialect)
				if got := c.Do(argv...).String(); got != want {
					t.Errorf("%q: %s, want %s", argv, got, want)
				}
			}
		}
	})
}
