package integration_test

import (
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
)

func TestLolwut(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for line, size := range map[string][2]int{
			"lolwut version 5": {66, 49}, "lolwut version 5 10 3": {10, 17}, "lolwut version 5 0 0 0": {1, 1}, "lolwut version 6": {80, 20},
			"lolwut version 6 7 3": {7, 3}, "lolwut version 6 99999 99999": {200, 100}, "lolwut version 7": {0, 0},
		} {
			text := c.Line(line).Str
			picture, ok := strings.CutSuffix(text, "Redis ver. "+config.RedisVersion+"\n")
			rows := strings.Count(strings.TrimSuffix(picture, "\n"), "\n")
			if !ok || (size[1] == 0 && picture != "") {
				t.Errorf("%s: %q", line, text)
			}
			first, _, _ := strings.Cut(picture, "\n")
			if rows != size[1] || len(first) != size[0] {
				t.Errorf("%s: %d rows of %d, want %v", line, rows, len(first), size)
			}
		}
		if v := c.Line("lolwut version x"); v.Str != "ERR value is not an integer or out of range" {
			t.Error(v.Str)
		}
		if a, b := c.Line("lolwut version 5").Str, c.Line("lolwut version 5").Str; a == b {
			t.Error("got the same picture twice, want different ones")
		}
	})
}
