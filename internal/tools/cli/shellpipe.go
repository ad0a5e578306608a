package cli

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
)

// cutShell splits a line typed at a terminal into the Redis command and a trailing " | shell command", if there is one.
// A "|" inside quotes is ignored.
func (c *CLI) cutShell(line string) (command, shell string) {
	if !c.atTerminal || c.ldb.active {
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

// withShellPipe calls fn with the output piped to the shell command. If shell is "", the output is not redirected.
func (c *CLI) withShellPipe(shell string, fn func() error) error {
	if shell == "" {
		return fn()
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
	runErr := fn()
	if c.out.Flush() != nil {
		runErr = nil // not an error: the shell command exited without reading all its input, as "head" does
	}
	c.out, c.piping = terminal, false
	_ = pipe.Close()   // closing a pipe loses nothing
	_ = command.Wait() // the shell command's exit status is ignored
	return runErr
}
