package process

import (
	"os"
	"strconv"
	"strings"

	"vermilion/internal/base/logfile"
)

// An OOMScore sets the process's weight in the kernel's choice of what to kill when memory runs out, and
// gives back the one it started with. It is not safe for concurrent use. Only Linux has this; elsewhere
// setting fails.
type OOMScore struct {
	path     string // the kernel's file
	adjusted bool
	base     int // before the first adjustment
}

// NewOOMScore returns the score of this process, not yet adjusted.
func NewOOMScore() *OOMScore { return &OOMScore{path: "/proc/self/oom_score_adj"} }

// Set sets the score, within -1000..1000; relative adds the score the process started with. Errors are logged
// as Redis does, and returned.
func (o *OOMScore) Set(score int, relative bool, log *logfile.Logger) error {
	if !o.adjusted {
		text, err := os.ReadFile(o.path)
		if err != nil {
			log.Warningf("Unable to read oom_score_adj: %s", logfile.Strerror(err))
			return err
		}
		o.adjusted = true
		o.base, _ = strconv.Atoi(strings.TrimSpace(string(text))) // the kernel's own text
	}
	if relative {
		score += o.base
	}
	return o.write(min(max(score, -1000), 1000), log)
}

// Restore gives the score back that was there before the first Set; without one it does nothing.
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
		f.Close()
	}
	if err != nil {
		log.Warningf("Unable to write oom_score_adj: %s", logfile.Strerror(err))
	}
	return err
}
