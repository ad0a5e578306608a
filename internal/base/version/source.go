package version

import (
	"runtime/debug"
	"strings"
	"sync"
)

// Source identifies the commit that a program was built from, in the format that Redis reports. Unknown fields hold
// zeros.
type Source struct {
	Commit   string // first eight hexadecimal digits of the commit hash
	Modified string // "1" if files differed from the commit, else "0"
	Time     string // commit time in UTC, such as 20261222180000
}

// The packaging script dist/build sets these variables with linker flags, because its builds lack the version control
// information that Go normally embeds.
var commit, modified, committed string

// Built returns the Source of this program, from the linker flags or else from Go's build information.
var Built = sync.OnceValue(func() Source {
	if commit != "" {
		return Source{commit, modified, committed}
	}
	info, _ := debug.ReadBuildInfo()
	return fromBuildInfo(info)
})

// fromBuildInfo reads Go's VCS information, which is absent in tests, with "go run", and outside a Git clone.
func fromBuildInfo(info *debug.BuildInfo) Source {
	s := Source{"00000000", "0", "0"}
	if info == nil {
		return s
	}
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			s.Commit = setting.Value[:8]
		case "vcs.modified":
			if setting.Value == "true" {
				s.Modified = "1"
			}
		case "vcs.time": // 2026-12-22T18:00:00Z
			s.Time = strings.NewReplacer("-", "", "T", "", ":", "", "Z", "").Replace(setting.Value)
		}
	}
	return s
}
