//go:build !linux

package node

import (
	"io"

	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
)

// warnAboutSystem has nothing to look at outside Linux.
func warnAboutSystem(*logfile.Logger, *config.Config) {}

// checkSystem has nothing to look at outside Linux.
func checkSystem(io.Writer) (status int) { return 0 }
