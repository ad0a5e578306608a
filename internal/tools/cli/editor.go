package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
)

// Editor supplies the input lines of the interactive mode.
type Editor interface {
	// readLine returns the next line without its terminator. It returns io.EOF at the end of input or when the user
	// quits.
	readLine(prompt string) (string, error)
	// watchInput starts waiting for input without blocking the caller. It returns a channel that is closed when input
	// is available. It may switch the terminal to raw mode, so the caller must call restore before printing anything.
	watchInput() (typed <-chan struct{}, restore func())
	// addHistory adds a line to the history.
	addHistory(line string)
	// Close releases the terminal.
	Close()
}

// newEditor returns the editor that suits standard input.
func (c *CLI) newEditor() Editor {
	piped := os.Getenv("FAKETTY_WITH_PROMPT") != ""
	if !piped && !term.IsTerminal(int(c.stdin.Fd())) {
		if c.ldb.active { // the debugger's first command may be too short to tell whether a byte order mark begins
			return &plainEditor{in: c.in}
		}
		return &plainEditor{in: c.textInput()}
	}
	c.loadPreferences()
	if piped {
		e := newLineEditor(c)
		e.piped = true
		return e
	}
	switch os.Getenv("TERM") {
	case "dumb", "cons25", "emacs", "":
		return &plainEditor{in: c.in, prompts: c.out}
	}
	return newLineEditor(c)
}

// textInput returns standard input, which is read as a text file from now on.
func (c *CLI) textInput() *bufio.Reader {
	if !c.inIsText {
		c.in, c.inIsText = bufio.NewReader(textfile.NewReader(c.in)), true
	}
	return c.in
}

// loadPreferences applies the commands in the user's preferences file.
func (c *CLI) loadPreferences() {
	name := dotfile("REDISCLI_RCFILE", ".redisclirc")
	if name == "" {
		return
	}
	text, err := textfile.Read(name)
	if _, isMangled := errors.AsType[*textfile.LineError](err); isMangled { // otherwise the file is optional
		fmt.Fprintln(c.stderr, err)
	}
	for line := range strings.Lines(text) {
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

// plainEditor is an Editor without line editing or history, for pipes and dumb terminals.
type plainEditor struct {
	in      *bufio.Reader
	prompts *bufio.Writer // nil if prompts are not printed
	typed   chan struct{} // the channel that watchInput returned; nil if no such wait is in progress
	lines   int           // the number of lines that have been read
}

func (p *plainEditor) watchInput() (typed <-chan struct{}, restore func()) {
	if p.typed == nil {
		p.typed = make(chan struct{})
		go func() {
			_, _ = p.in.Peek(1) // only waits for input or its end
			close(p.typed)
		}()
	}
	return p.typed, func() {}
}

func (p *plainEditor) readLine(prompt string) (string, error) {
	if p.prompts != nil {
		p.prompts.WriteString(prompt)
		_ = p.prompts.Flush() // input can be read without a prompt
	}
	if p.typed != nil {
		<-p.typed
		p.typed = nil
	}
	line, err := p.in.ReadString('\n')
	if line == "" {
		return "", err
	}
	p.lines++
	return strings.TrimSuffix(line, "\n"), textfile.CheckLine(line, p.lines)
}

func (p *plainEditor) addHistory(string) {}
func (p *plainEditor) Close()            {}

// askPassword reads a password, without echo if standard input is a terminal. ok is false if standard input is already
// at EOF.
func (c *CLI) askPassword(prompt string) (pass string, ok bool, err error) {
	fd := int(c.stdin.Fd())
	if !term.IsTerminal(fd) {
		line, err := c.textInput().ReadString('\n')
		if err == nil || err == io.EOF {
			err = textfile.CheckLine(line, 1)
		}
		if err != nil {
			return "", false, fail("Reading from standard input: %s\n", errText(err))
		}
		return strings.TrimRight(line, "\r\n"), line != "", nil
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
