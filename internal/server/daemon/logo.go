package daemon

import (
	"fmt"
	"os"

	"golang.org/x/term"

	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
)

// logo is a format string for the version, mode, port and process ID. Tools parse the process ID from the log, so "PID:
// %d" must stay at the end of its line.
const logo = `
      ,--------.
    ,'  ,----.  '.       Vermilion, compatible with Redis %s, 64 bit
   /   /      \   \
  |   |   /\   |   |     Running in %s mode
  |   |   \/   |   |     Port: %d
   \   \      /   /      PID: %d
    '.  '----'  ,'
      '--------'

`

// showLogo prints the logo if the log goes to a terminal or always-show-logo is set. Otherwise it logs a single line.
func (d *daemon) showLogo() {
	mode := "standalone"
	switch {
	case d.startCfg.RaftGroup != "":
		mode = "durable"
	case d.startCfg.AnswersAsCluster():
		mode = "cluster"
	case d.startCfg.Sentinel:
		mode = "sentinel"
	}
	terminal := d.startCfg.Logfile == "" && !d.startCfg.SyslogEnabled && term.IsTerminal(int(os.Stdout.Fd()))
	if !terminal && !d.startCfg.AlwaysShowLogo {
		d.log.Noticef("Running mode=%s, port=%d.", mode, d.startCfg.MainPort())
		return
	}
	d.log.Raw(logfile.Notice, fmt.Sprintf(logo, config.RedisVersion, mode, d.startCfg.MainPort(), os.Getpid()))
}
