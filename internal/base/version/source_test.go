package version

import (
	"runtime/debug"
	"testing"
)

func TestFromBuildInfo(t *testing.T) {
	for _, c := range []struct {
		info *debug.BuildInfo
		want Source
	}{
		{nil, Source{"00000000", "0", "0"}},
		{&debug.BuildInfo{}, Source{"00000000", "0", "0"}},
		{&debug.BuildInfo{Settings: []debug.BuildSetting{
			{Key: "vcs", Value: "git"},
			{Key: "vcs.revision", Value: "0123456789abcdef0123456789abcdef01234567"},
			{Key: "vcs.time", Value: "2026-12-22T18:00:01Z"},
			{Key: "vcs.modified", Value: "true"},
		}}, Source{"01234567", "1", "20261222180001"}},
	} {
		if got := fromBuildInfo(c.info); got != c.want {
			t.Errorf("%v, want %v", got, c.want)
		}
	}
}
