package process

import (
	"fmt"
	"strconv"
	"strings"
)

// maxCPU is the highest number of a CPU that Linux's interface takes.
const maxCPU = 1023

// parseCPUs reads a list of CPUs: numbers, and ranges of which it may take each second, third ... one, as
// "0,4-7,8-14:2".
func parseCPUs(list string) (cpus []int, err error) {
	for _, part := range strings.Split(list, ",") {
		span, every, stepped := strings.Cut(strings.TrimSpace(part), ":")
		low, high, ranged := strings.Cut(span, "-")
		if !ranged {
			high = low
		}
		if !stepped {
			every = "1"
		}
		from, err1 := strconv.Atoi(low)
		to, err2 := strconv.Atoi(high)
		step, err3 := strconv.Atoi(every)
		if err1 != nil || err2 != nil || err3 != nil || from < 0 || to < from || to > maxCPU || step < 1 {
			return nil, fmt.Errorf("%q is no list of CPUs like 0,4-7", list)
		}
		for cpu := from; cpu <= to; cpu += step {
			cpus = append(cpus, cpu)
		}
	}
	return cpus, nil
}
