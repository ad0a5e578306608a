package main

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"strconv"

	"vermilion/test/oracle"
)

// seriesAggregators are the aggregators whose speed is measured.
var seriesAggregators = []string{"avg", "max", "std.p", "twa"}

// addReadings adds n sensor readings to a series, one per second. About one in four differs from the last, by a half.
func addReadings(c *oracle.Client, n int) error {
	const batch = 100
	rng, value := rand.New(rand.NewPCG(1, 2)), 20.0
	if err := replyErr(c.Do("TS.CREATE", "series")); err != nil {
		return err
	}
	return pipeline(c, n/batch, func(i int) []string {
		argv := []string{"TS.MADD"}
		for second := i * batch; second < (i+1)*batch; second++ {
			if rng.IntN(4) == 0 {
				value += float64(rng.IntN(2)) - 0.5
			}
			time := strconv.Itoa(1_700_000_000_000 + 1000*second)
			argv = append(argv, "series", time, strconv.FormatFloat(value, 'f', -1, 64))
		}
		return argv
	})
}

// measureSeries writes the table of the size of a time series and the speed of aggregating it.
func measureSeries(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	const samples, queries = 2_000_000, 10
	if !s.wants("series/") {
		return nil
	}
	srv, err := start(pair[0], nil)
	if err != nil {
		return err
	}
	defer stopAll([]*server{srv})
	c, err := srv.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	if err := addReadings(c, samples); err != nil {
		return err
	}
	usage, err := c.Do("MEMORY", "USAGE", "series", "SAMPLES", "0")
	if err := replyErr(usage, err); err != nil {
		return err
	}
	size, _ := usage.Int()
	rows := fmt.Sprintf("| series/memory | %.2f bytes per sample |\n", float64(size)/samples)
	for _, aggregator := range seriesAggregators {
		query := []string{"TS.RANGE", "series", "-", "+", "AGGREGATION", aggregator, "3600000"}
		us, queryErr := cpuPerCommand(queries, 1, func(int) []string { return query })(srv, c)
		err = cmp.Or(err, queryErr)
		rows += fmt.Sprintf("| series/%s | %.0f million samples per second |\n", aggregator, samples/us)
	}
	progress("%s", rows)
	fmt.Fprintf(w, "\n## Time series\n\n"+
		"One series of %d readings, one per second, of which one in four differs from the last. The speeds are for "+
		"TS.RANGE with buckets of an hour, in CPU time of the server.\n\n| row | result |\n|---|--:|\n%s",
		samples, rows)
	return err
}
