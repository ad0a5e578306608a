package cli

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
)

// cutShell takes " | shell command" off the end of a line typed at a terminal. A bar in quotes does not count.
func (c *CLI) cutShell(line string) (command, shell string) {
	if !c.human || c.ldb.active {
		return line, ""
	}
	for from := 0; ; {
		bar := strings.Index(line[from:], " | ")
		if bar < 0 {
			return line, ""
		}
		bar += from
		if openQuote(line[:bar]) == 0 && strings.TrimSpace(line[bar+3:]) != "" {
			return line[:bar], line[bar:]
		}
		from = bar + 1
	}
}

// through runs a command whose output goes to a shell command, if there is one.
func (c *CLI) through(shell string, run func() error) error {
	if shell == "" {
		return run()
	}
	name, flag := "/bin/sh", "-c"
	if runtime.GOOS == "windows" {
		name, flag = "cmd", "/c"
	}
	command := exec.Command(name, flag, strings.TrimPrefix(shell, " | "))
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	pipe, err := command.StdinPipe()
	if err == nil {
		c.out.Flush()
		err = command.Start()
	}
	if err != nil {
		fmt.Fprintf(c.out, "%s: %s\n", name, errText(err))
		return nil
	}
	terminal := c.out
	c.out, c.piping = bufio.NewWriter(pipe), true
	runErr := run()
	if c.out.Flush() != nil {
		runErr = nil // the command stopped reading, as head does
	}
	c.out, c.piping = terminal, false
	pipe.Close()
	command.Wait() // its status is its own affair
	return runErr
}
