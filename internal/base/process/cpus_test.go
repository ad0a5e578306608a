package process

import (
	"fmt"
	"testing"
)

func TestParseCPUs(t *testing.T) {
	for list, want := range map[string]string{
		"0": "[0]", "1,3": "[1 3]", "0-3": "[0 1 2 3]", "0-7:2, 9": "[0 2 4 6 9]", "1023": "[1023]",
		"": "", "a": "", "1,": "", "3-1": "", "-1": "", "0-1024": "", "0-3:0": "", "1-2-3": "", "0:x": "",
	} {
		cpus, err := parseCPUs(list)
		if got := fmt.Sprint(cpus); (err == nil) != (want != "") || (err == nil && got != want) {
			t.Errorf("%q: %s %v, want %s", list, got, err, want)
		}
	}
}
