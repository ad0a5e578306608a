package process

import (
	"fmt"
	"strconv"
	"strings"
)

// maxCPU is the highest CPU number that fits in a Linux CPU set.
const maxCPU = 1023

// parseCPUs parses a list of CPU numbers and ranges with an optional stride, such as "0,4-7,8-14:2".
func parseCPUs(list string) (cpus []int, err error) {
	for _, item := range strings.Split(list, ",") {
		span, stride, stepped := strings.Cut(strings.TrimSpace(item), ":")
		low, high, ranged := strings.Cut(span, "-")
		if !ranged {
			high = low
		}
		if !stepped {
			stride = "1"
		}
		from, err1 := strconv.Atoi(low)
		to, err2 := strconv.Atoi(high)
		step, err3 := strconv.Atoi(stride)
		if err1 != nil || err2 != nil || err3 != nil || from < 0 || to < from || to > maxCPU || step < 1 {
			return nil, fmt.Errorf("%q is not a CPU list such as 0,4-7", list)
		}
		for cpu := from; cpu <= to; cpu += step {
			cpus = append(cpus, cpu)
		}
	}
	return cpus, nil
}
