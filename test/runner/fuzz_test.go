package main

import (
	"strings"
	"testing"
	"time"
)

func TestFuzzLooksForHangAfterKilledWorker(t *testing.T) {
	// This is what Go prints: a hang ends a short run two seconds late, and fails only a long one.
	stubPrograms(t, map[string]string{"go": `case "$*" in
		*FuzzQuick*-fuzztime=4s*) echo "fuzz: elapsed: 5s, execs: 9 (0/sec)" ;;
		*-fuzztime=4s*) echo "fuzz: elapsed: 3s, execs: 9 (3/sec)"; echo "fuzz: elapsed: 6s, execs: 9 (0/sec)" ;;
		*FuzzBusy*) echo "fuzz: elapsed: 27s, execs: 99 (0/sec)" ;;
		*) echo "fuzzing process hung or terminated unexpectedly"; echo "Failing input written"; exit 1 ;;
	esac`})
	fuzz := func(name string, times int) phase {
		return phase{name: name, run: func(j *job) (err error) {
			f := &fuzzer{job: j, timePerTarget: 4 * time.Second}
			for range times {
				err = f.fuzz(fuzzTarget{"a", name})
			}
			return err
		}}
	}
	output, _ := runAndReport(t, fuzz("FuzzQuick", 1), fuzz("FuzzHangs", 1), fuzz("FuzzBusy", maxIdleRepeats+1))
	wantOutput(t, output, "=== FuzzQuick: passed", "=== FuzzBusy: passed", "the machine is too busy: a FuzzBusy",
		"=== FuzzHangs: FAILED", "fuzzing process hung")
	if n := strings.Count(output, "FuzzBusy in a did not stop in time"); n != maxIdleRepeats {
		t.Errorf("FuzzBusy was repeated %d times, want %d", n, maxIdleRepeats)
	}
}
