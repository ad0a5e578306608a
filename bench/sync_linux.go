package main

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"vermilion/test/oracle"
)

// syncRow is a workload for which bench counts how often the event loops synchronize with each other.
type syncRow struct {
	name    string
	args    []string
	setup   [][]string
	command []string
}

const limitFunction = "#!lua name=limits\n" +
	"redis.register_function('limit', function(KEYS, ARGV) " + limitScript + " end)"

var (
	getRandomKey = []string{"GET", "key:__rand_int__"}
	setRandomKey = []string{"SET", "key:__rand_int__", strings.Repeat("x", 100)}
)

var syncRows = []syncRow{
	{name: "GET", command: getRandomKey},
	{name: "GET-maxmemory", args: []string{"--maxmemory", "1gb"}, command: getRandomKey},
	{name: "SET", command: setRandomKey},
	{name: "SET-evicting", args: []string{"--maxmemory-policy", "allkeys-lru", "--maxmemory", "12mb"},
		command: setRandomKey},
	{name: "SET-AOF", args: []string{"--appendonly", "yes"}, command: setRandomKey},
	{name: "FCALL", setup: [][]string{{"FUNCTION", "LOAD", limitFunction}},
		command: []string{"FCALL", "limit", "1", "key:__rand_int__", "60"}},
	{name: "DBSIZE", command: []string{"DBSIZE"}},
}

// syncCounters are the fields of DEBUG SYNC-COUNTS, in the order of the table's columns.
var syncCounters = []string{"shard-locks", "log-commits", "memory-measurements", "gate-closures"}

// measureSync writes the table of synchronization events per command. The counts depend little on the number of cores,
// so they show on a small machine what would limit a large one.
func measureSync(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	var rows strings.Builder
	for _, row := range syncRows {
		for _, loops := range []int{1, 8, 32} {
			name := fmt.Sprintf("sync/%s/%d", row.name, loops)
			if !s.wants(name) {
				continue
			}
			cells, err := row.measure(pair[0], loops)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			line := fmt.Sprintf("| %s |%s", name, cells)
			progress("%s", line)
			rows.WriteString(line + "\n")
		}
	}
	if rows.Len() != 0 {
		fmt.Fprintf(w, "\n## Synchronization between event loops\n\n"+
			"Events per 1,000 commands, from `DEBUG SYNC-COUNTS`, with 64 clients that pipeline 32 commands on "+
			"random keys. The number after the row's name is the number of event loops. The last column is the "+
			"server's CPU time per command in microseconds.\n\n"+
			"| row | %s | us |\n|---|%s\n%s",
			strings.Join(syncCounters, " | "), strings.Repeat("--:|", len(syncCounters)+1), rows.String())
	}
	return nil
}

// measure runs the workload on a new server and returns the cells of its table row.
func (row syncRow) measure(ours oracle.Binary, loops int) (cells string, err error) {
	srv, err := start(ours, nil, append([]string{"--io-threads", strconv.Itoa(loops)}, row.args...)...)
	if err != nil {
		return "", err
	}
	defer stopAll([]*server{srv})
	for _, argv := range row.setup {
		if _, err := srv.do(argv...); err != nil {
			return "", err
		}
	}
	before, err := syncCounts(srv)
	if err != nil {
		return "", err
	}
	l := load{args: row.command, n: 1 << 20, pipeline: 32, conns: 64}
	result, err := l.drive(srv)
	if err != nil {
		return "", err
	}
	after, err := syncCounts(srv)
	if err != nil {
		return "", err
	}
	for _, name := range syncCounters {
		cells += fmt.Sprintf(" %.2f |", 1000*float64(after[name]-before[name])/float64(l.n))
	}
	return cells + fmt.Sprintf(" %.2f |", result.cpu), nil
}

// syncCounts returns the server's synchronization counters by name.
func syncCounts(srv *server) (map[string]int64, error) {
	reply, err := srv.do("DEBUG", "SYNC-COUNTS")
	if err != nil {
		return nil, err
	}
	counts := map[string]int64{}
	for i := 0; i+1 < len(reply.Elems); i += 2 {
		counts[string(reply.Elems[i].Text)], _ = reply.Elems[i+1].Int()
	}
	return counts, nil
}
