package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"vermilion/test/oracle"
)

// backgroundFile describes a file that the server writes in the background while clients modify the data.
type backgroundFile struct {
	command string   // command that starts the write
	running string   // INFO field that is 1 during the write
	args    []string // server arguments
}

var backgroundFiles = []backgroundFile{
	{"BGSAVE", "rdb_bgsave_in_progress", nil},
	{"BGREWRITEAOF", "aof_rewrite_in_progress", []string{"--appendonly", "yes", "--auto-aof-rewrite-percentage", "0"}},
}

// observation holds measurements of a loaded server over a period of time.
type observation struct {
	took      time.Duration
	rps       float64         // commands per second
	latencies []time.Duration // latencies of the probe client, sorted
	memory    int64           // peak bytes of the server and its child process, with shared pages counted once
}

// underLoad holds the observations before and during a background write.
type underLoad struct{ before, during observation }

// measureBackgroundFiles writes the table of how background saves affect throughput, latency and memory.
func measureBackgroundFiles(w *bytes.Buffer, s settings, pair [2]oracle.Binary) error {
	keys := 10_000_000
	if s.quick {
		keys /= 10
	}
	var rows string
	for _, f := range backgroundFiles {
		if !s.wants("save/" + f.command + " under load") {
			continue
		}
		for _, bin := range pair {
			var rounds []underLoad
			for range s.rounds {
				observed, err := f.measure(bin, keys)
				if err != nil {
					return fmt.Errorf("%s: %s: %w", bin.Name, f.command, err)
				}
				rounds = append(rounds, observed)
			}
			line := f.row(bin, rounds)
			progress("%s", line)
			rows += line + "\n"
		}
	}
	if rows != "" {
		fmt.Fprintf(w, "\n## Background saves under load\n\n"+
			"The server holds %d keys of 16 bytes with values of 32 bytes. While it writes the file, "+
			"redis-benchmark overwrites random keys (pipeline depth 16, 50 connections) and a second client sends a "+
			"GET every %.1f ms. The server and any child process share one core, and the two clients share the "+
			"other. Values are medians of %d rounds. Maximum latency is also given for the best round, because "+
			"other activity on the machine can only increase it. Pauses of a whole CPU core, such as those that a "+
			"hypervisor imposes, are subtracted. Memory is resident memory, including the private pages of a forked "+
			"child. The two percentages compare the time during the save with the time before it: `SET/s during` is "+
			"the share of the throughput that remains, and `memory during` is the growth in memory.\n\n"+
			"| row | server | duration s | SET/s before | SET/s during | MiB before | memory during | "+
			"p99.9 ms before | p99.9 ms during | max ms before (median / best) | "+
			"max ms during (median / best) |\n"+
			"|---|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|\n%s",
			keys, ms(probeInterval), s.rounds, rows)
	}
	return nil
}

// row formats the table row for one server's rounds.
func (f *backgroundFile) row(bin oracle.Binary, rounds []underLoad) string {
	medianAndMin := func(metric func(*underLoad) float64) (median_, best float64) {
		var all []float64
		for i := range rounds {
			all = append(all, metric(&rounds[i]))
		}
		return median(all), slices.Min(all)
	}
	took, _ := medianAndMin(func(u *underLoad) float64 { return u.during.took.Seconds() })
	rps, _ := medianAndMin(func(u *underLoad) float64 { return u.before.rps })
	rpsPercent, _ := medianAndMin(func(u *underLoad) float64 { return 100 * u.during.rps / u.before.rps })
	memory, _ := medianAndMin(func(u *underLoad) float64 { return float64(u.before.memory) / (1 << 20) })
	extraMemoryPercent, _ := medianAndMin(func(u *underLoad) float64 {
		return 100 * (float64(u.during.memory)/float64(u.before.memory) - 1)
	})
	p99Before, _ := medianAndMin(func(u *underLoad) float64 { return u.before.quantile(0.999) })
	p99, _ := medianAndMin(func(u *underLoad) float64 { return u.during.quantile(0.999) })
	maxBefore, bestBefore := medianAndMin(func(u *underLoad) float64 { return u.before.quantile(1) })
	longest, best := medianAndMin(func(u *underLoad) float64 { return u.during.quantile(1) })
	return fmt.Sprintf("| save/%s under load | %s | %.1f | %.0f | **%.0f %%** | %.0f | **%+.0f %%** | %.2f | %.2f "+
		"| %.2f / %.2f | %.2f / %.2f |",
		f.command, bin.Name, took, rps, rpsPercent, memory, extraMemoryPercent, p99Before, p99, maxBefore, bestBefore,
		longest, best)
}

func (st *observation) quantile(q float64) float64 {
	return ms(st.latencies[min(len(st.latencies)-1, int(q*float64(len(st.latencies))))])
}

// measure fills a server with the given number of keys and puts it under load. It observes the server for five seconds,
// then starts the background write and observes the server until the write finishes.
func (f *backgroundFile) measure(bin oracle.Binary, keys int) (observed underLoad, err error) {
	srv, err := startHighPriority(bin, serverCPU, f.args...)
	if err != nil {
		return observed, err
	}
	defer func() {
		if stopErr := srv.stop(); err == nil {
			err = stopErr
		}
	}()
	if err := fill(srv, datasets[0], keys); err != nil {
		return observed, err
	}
	load := exec.Command("redis-benchmark", "-s", srv.Addr, "-t", "set", "-n", "2000000000", "-r", strconv.Itoa(keys),
		"-d", "32", "-P", "16", "-c", "50", "-q")
	if err := startOn(loadCPU, load); err != nil {
		return observed, err
	}
	defer func() {
		_ = load.Process.Kill()
		_ = load.Wait() // the error only reports the kill
	}()
	time.Sleep(time.Second)
	began := time.Now()
	if observed.before, err = observe(srv, keys, func(*oracle.Client) (bool, error) {
		return time.Since(began) > 5*time.Second, nil
	}); err != nil {
		return observed, err
	}
	begun := false
	observed.during, err = observe(srv, keys, func(c *oracle.Client) (done bool, err error) {
		if !begun {
			begun = true
			return false, replyErr(c.Do(f.command))
		}
		running, err := infoField(c, f.running)
		return running == 0, err
	})
	return observed, err
}

// startHighPriority starts a server at nice level -20, so that other processes on the machine do not add to its
// latency.
func startHighPriority(bin oracle.Binary, set *unix.CPUSet, args ...string) (*server, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := unix.Setpriority(unix.PRIO_PROCESS, 0, -20); err != nil {
		return nil, fmt.Errorf("raise the priority of a server: %w", err)
	}
	defer unix.Setpriority(unix.PRIO_PROCESS, 0, 0)
	return start(bin, set, args...)
}

// observe measures a server's throughput, latency and memory. It calls isDone every 100 ms and stops when isDone
// returns true.
func observe(srv *server, keys int, isDone func(*oracle.Client) (bool, error)) (st observation, err error) {
	c, err := srv.Dial()
	if err != nil {
		return st, err
	}
	defer c.Close()
	first, err := infoField(c, "total_commands_processed")
	if err != nil {
		return st, err
	}
	began, end := time.Now(), make(chan error, 1)
	go func() {
		for {
			memory, err := machineMemory(srv)
			st.memory = max(st.memory, memory)
			stopped := false
			if err == nil {
				stopped, err = isDone(c)
			}
			if stopped || err != nil {
				end <- err
				return
			}
			time.Sleep(100 * time.Millisecond)
		}
	}()
	if st.latencies, err = probeLatencies(end, srv.Addr, keys); err != nil {
		return st, err
	}
	st.took = time.Since(began)
	last, err := infoField(c, "total_commands_processed")
	st.rps = float64(last-first) / st.took.Seconds()
	return st, err
}

// machineMemory returns the server's resident memory plus the private pages of its forked children, in bytes.
func machineMemory(srv *server) (int64, error) {
	total, err := srv.RSS()
	if err != nil {
		return 0, err
	}
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", srv.PID()))
	if err != nil {
		return 0, err
	}
	for _, pid := range strings.Fields(string(children)) {
		maps, err := os.ReadFile("/proc/" + pid + "/smaps_rollup")
		if err != nil {
			continue // the child has just exited
		}
		for line := range strings.Lines(string(maps)) {
			if strings.HasPrefix(line, "Private_") {
				kib, err := strconv.ParseInt(strings.Fields(line)[1], 10, 64)
				if err != nil {
					return 0, err
				}
				total += kib << 10
			}
		}
	}
	return total, nil
}

// fileServer is a server whose save and load times are measured.
type fileServer struct {
	name    string
	program int // 0 for our server, 1 for the baseline
	cores   int
	srv     *server
	took    map[string][]float64 // seconds
}

// measureFileSpeed writes the table of the time that an idle server needs to save and load an RDB file.
func measureFileSpeed(w *bytes.Buffer, s settings, pair [2]oracle.Binary) (err error) {
	rows := slices.DeleteFunc([]string{"SAVE", "BGSAVE", "load"}, func(row string) bool {
		return !s.wants("save/" + row)
	})
	if len(rows) == 0 {
		return nil
	}
	keys := 2_000_000
	if s.quick {
		keys /= 10
	}
	servers := []*fileServer{{name: "baseline", program: 1, cores: 1}, {name: "ours, one core", cores: 1},
		{name: "ours, two cores", cores: 2}}
	defer func() {
		for _, f := range servers {
			if f.srv != nil {
				if stopErr := f.srv.stop(); err == nil {
					err = stopErr
				}
			}
		}
	}()
	for _, f := range servers {
		set, args := serverCPU, []string{}
		if f.cores > 1 {
			set = nil
		}
		if f.program == 0 {
			args = []string{"--io-threads", strconv.Itoa(f.cores)}
		}
		f.took = map[string][]float64{}
		if f.srv, err = start(pair[f.program], set, args...); err != nil {
			return err
		}
		if err := fill(f.srv, mixed, keys); err != nil {
			return err
		}
	}
	for range s.rounds {
		for _, f := range servers {
			if err := f.round(); err != nil {
				return fmt.Errorf("%s: %w", f.name, err)
			}
		}
	}
	fmt.Fprintf(w, "\n## RDB save and load times\n\n"+
		"The data set has %d keys: strings, integers with a TTL, and small hashes, lists, sets and sorted sets. "+
		"Times are in seconds and are medians of %d rounds. The load row is the time to load the saved file at "+
		"startup. The ratios are relative to the baseline, which runs on one core.\n\n"+
		"| row | baseline | ours, one core | **ratio** | ours, two cores | **ratio** |\n"+
		"|---|--:|--:|--:|--:|--:|\n",
		keys, s.rounds)
	for _, row := range rows {
		base := median(servers[0].took[row])
		one := median(servers[1].took[row])
		two := median(servers[2].took[row])
		line := fmt.Sprintf("| save/%s | %.2f | %.2f | **%.2f** | %.2f | **%.2f** |\n", row, base, one, one/base, two,
			two/base)
		progress("%s", strings.TrimSuffix(line, "\n"))
		w.WriteString(line)
	}
	return nil
}

// mixed is a data set of strings, hashes, lists, sets and sorted sets.
var mixed = dataset{name: "mixed", argv: func(i int) []string {
	k := key16(i)
	switch i % 10 {
	case 0:
		return []string{"HSET", k, "name", testValue(12, i), "age", strconv.Itoa(i % 100), "city", testValue(8, i/10)}
	case 1:
		return []string{"RPUSH", k, testValue(10, i), testValue(12, i+1), strconv.Itoa(i)}
	case 2:
		return []string{"SADD", k, testValue(10, i), testValue(10, i+1), testValue(10, i+2)}
	case 3:
		return []string{"ZADD", k, "1", testValue(10, i), strconv.Itoa(i), testValue(10, i+1)}
	case 4, 5:
		return []string{"SET", k, strconv.Itoa(i), "EX", "100000"}
	}
	return []string{"SET", k, testValue(32, i)}
}}

// round times one SAVE, one BGSAVE and one restart that loads the file.
func (f *fileServer) round() error {
	c, err := f.srv.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	c.Timeout = 5 * time.Minute
	began := time.Now()
	if err := replyErr(c.Do("SAVE")); err != nil {
		return err
	}
	f.took["SAVE"] = append(f.took["SAVE"], time.Since(began).Seconds())
	began = time.Now()
	if err := saveInBackground(c); err != nil {
		return err
	}
	f.took["BGSAVE"] = append(f.took["BGSAVE"], time.Since(began).Seconds())
	if err := f.srv.restart(); err != nil {
		return err
	}
	_, loaded, _ := strings.Cut(f.srv.Log.String(), "DB loaded from disk: ")
	seconds, err := strconv.ParseFloat(strings.Fields(loaded + " ?")[0], 64)
	if err != nil {
		return fmt.Errorf("read the load time from the log: %w", err)
	}
	f.took["load"] = append(f.took["load"], seconds)
	return nil
}

// saveInBackground runs BGSAVE and waits for it to finish.
func saveInBackground(c *oracle.Client) error {
	if err := replyErr(c.Do("BGSAVE")); err != nil {
		return err
	}
	for {
		time.Sleep(5 * time.Millisecond)
		if running, err := infoField(c, "rdb_bgsave_in_progress"); err != nil || running == 0 {
			return err
		}
	}
}
