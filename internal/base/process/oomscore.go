package process

import (
	"os"
	"strconv"
	"strings"

	"vermilion/internal/base/logfile"
)

// An OOMScore adjusts the process's oom_score_adj, its priority for the Linux out-of-memory killer, and can restore the
// original value. It is not safe for concurrent use. On other systems Set fails.
type OOMScore struct {
	path     string // file in /proc
	adjusted bool
	base     int // value before the first adjustment
}

// NewOOMScore returns the score of this process, not yet adjusted.
func NewOOMScore() *OOMScore { return &OOMScore{path: "/proc/self/oom_score_adj"} }

// Set sets the score, clamped to -1000..1000. If relative is true, it first adds the original score. Errors are logged
// as in Redis, and returned.
func (o *OOMScore) Set(score int, relative bool, log *logfile.Logger) error {
	if !o.adjusted {
		text, err := os.ReadFile(o.path)
		if err != nil {
			log.Warningf("Unable to read oom_score_adj: %s", logfile.Strerror(err))
			return err
		}
		o.adjusted = true
		o.base, _ = strconv.Atoi(strings.TrimSpace(string(text))) // always a number
	}
	if relative {
		score += o.base
	}
	return o.write(min(max(score, -1000), 1000), log)
}

// Restore restores the score from before the first Set. It does nothing if Set has not been called.
func (o *OOMScore) Restore(log *logfile.Logger) error {
	if !o.adjusted {
		return nil
	}
	o.adjusted = false
	return o.write(o.base, log)
}

func (o *OOMScore) write(score int, log *logfile.Logger) error {
	f, err := os.OpenFile(o.path, os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteString(strconv.Itoa(score) + "\n")
		_ = f.Close() // a write to /proc takes effect at once
	}
	if err != nil {
		log.Warningf("Unable to write oom_score_adj: %s", logfile.Strerror(err))
	}
	return err
}
