package cli

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"vermilion/internal/base/words"
)

// Editor is where the lines of the interactive mode come from.
type Editor interface {
	// ReadLine returns the next line without its end. The error is io.EOF at the end, or when the user wants to leave.
	ReadLine(prompt string) (string, error)
	// watch returns a channel that is closed when there is something for ReadLine. leave has to be called before
	// anything is printed.
	watch() (typed <-chan struct{}, leave func())
	// remember adds a line to the history.
	remember(line string)
	// Close gives the terminal back.
	Close()
}

// newEditor returns the editor that suits standard input.
func (c *CLI) newEditor() Editor {
	piped := os.Getenv("FAKETTY_WITH_PROMPT") != ""
	if !piped && !term.IsTerminal(int(c.stdin.Fd())) {
		return &plainLines{in: c.in}
	}
	c.loadPreferences()
	if piped {
		e := newLineEditor(c)
		e.piped = true
		return e
	}
	switch os.Getenv("TERM") {
	case "dumb", "cons25", "emacs", "":
		return &plainLines{in: c.in, prompts: c.out}
	}
	return newLineEditor(c)
}

// loadPreferences runs the lines of the user's preferences file.
func (c *CLI) loadPreferences() {
	name := dotfile("REDISCLI_RCFILE", ".redisclirc")
	if name == "" {
		return
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return // there need not be one
	}
	for line := range strings.Lines(string(text)) {
		words, ok := words.Strings(line)
		if !ok || len(words) == 0 {
			continue
		}
		args := make([]string, len(words))
		for i, w := range words {
			args[i] = string(w)
		}
		c.setPreference(args, ".redisclirc: ")
	}
}

// plainLines reads lines as they come.
type plainLines struct {
	in      *bufio.Reader
	prompts *bufio.Writer // nil: no prompts
	typed   chan struct{} // see watch; nil if it was not called
}

func (p *plainLines) watch() (typed <-chan struct{}, leave func()) {
	if p.typed == nil {
		p.typed = make(chan struct{})
		go func() {
			p.in.Peek(1)
			close(p.typed)
		}()
	}
	return p.typed, func() {}
}

func (p *plainLines) ReadLine(prompt string) (string, error) {
	if p.prompts != nil {
		p.prompts.WriteString(prompt)
		p.prompts.Flush()
	}
	if p.typed != nil {
		<-p.typed
		p.typed = nil
	}
	line, err := p.in.ReadString('\n')
	if line == "" {
		return "", err
	}
	return strings.TrimSuffix(line, "\n"), nil
}

func (p *plainLines) remember(string) {}
func (p *plainLines) Close()          {}

// askPassword reads a password, unseen if there is a terminal. given is false if there was no line at all.
func (c *CLI) askPassword(prompt string) (pass string, given bool, err error) {
	fd := int(c.stdin.Fd())
	if !term.IsTerminal(fd) {
		line, err := c.in.ReadString('\n')
		if err != nil && err != io.EOF {
			return "", false, fail("Reading from standard input: %s\n", errText(err))
		}
		return strings.TrimSuffix(line, "\n"), line != "", nil
	}
	fmt.Fprint(c.out, prompt)
	c.out.Flush()
	typed, err := term.ReadPassword(fd)
	fmt.Fprint(c.out, "\n")
	if err != nil {
		return "", false, fail("Reading from standard input: %s\n", errText(err))
	}
	return string(typed), true, nil
}
