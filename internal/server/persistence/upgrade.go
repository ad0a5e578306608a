package persistence

import (
	"bytes"

	"vermilion/internal/base/formats"
)

// This file reads all versions of the annotations in an AOF; see package formats.

// An annotationUpgrader passes the annotations of an AOF to next, in their current spelling.
type annotationUpgrader struct {
	next func(line []byte)
	err  error // set if the commands that follow have a newer format
}

func (u *annotationUpgrader) annotation(line []byte) {
	if version, ok := bytes.CutPrefix(line, []byte("#"+formats.Label+":")); ok && u.err == nil {
		u.err = formats.AOF.Check(string(bytes.TrimSpace(version)))
	}
	if bytes.HasPrefix(line, []byte("#OFFSET:")) {
		line, _, _ = bytes.Cut(line, []byte(",")) // in version 1, a time follows
	}
	u.next(line)
}
