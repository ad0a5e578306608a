// Package progress shows at a terminal how far long work has come: a bar on the last line of the terminal, which makes
// room for output and is gone when the work has ended. Scripts never see it.
package progress

import (
	"io"
	"math"
	"os"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"
)

// every is the time between two looks of the bar, and before the first: short work needs no progress.
const every = 200 * time.Millisecond

// Bytes is the unit that is shown with prefixes and a speed.
const Bytes = "bytes"

// Bar is a progress bar. It shows nothing until it is started, and belongs to one goroutine.
type Bar struct {
	bar  *progressbar.ProgressBar // nil: shows nothing
	last int64                    // more than this is never done
	step int64                    // less progress than this is not worth a look at the clock
	next int64
}

// roomMin is how many columns a bar with its figures takes; a line that wraps could not be taken away.
const roomMin = 60

// Visible reports whether bars are shown: standard error is a terminal, with room for them.
func Visible() bool {
	width, _, err := term.GetSize(int(os.Stderr.Fd()))
	return err == nil && width >= roomMin && os.Getenv("TERM") != "dumb"
}

// Start shows on standard error from now on how much of total units of work is done, if bars are Visible; total < 1 if
// that is not known.
func (b *Bar) Start(unit string, total int64) {
	if Visible() {
		b.start(os.Stderr, unit, total)
	}
}

func (b *Bar) start(to io.Writer, unit string, total int64) {
	*b = Bar{last: total - 1, step: total / 1000}
	if total < 1 {
		total, b.last = -1, math.MaxInt64
	}
	b.bar = progressbar.NewOptions64(total,
		progressbar.OptionSetWriter(to),
		progressbar.OptionSetTheme(progressbar.Theme{Saucer: "=", SaucerPadding: " ", BarStart: "[", BarEnd: "]"}),
		progressbar.OptionShowCount(),
		progressbar.OptionShowTotalBytes(total > 0),
		progressbar.OptionShowBytes(unit == Bytes),
		progressbar.OptionSetItsString(unit),
		progressbar.OptionThrottle(every),
		progressbar.OptionSetSpinnerChangeInterval(0), // else it draws in a goroutine of its own
		progressbar.OptionUseANSICodes(true),
	)
	if unit != Bytes {
		progressbar.OptionShowIts()(b.bar)
	}
	b.bar.Reset() // starts the clock: else the bar would be drawn at once
}

// Set tells how much is done.
func (b *Bar) Set(done int64) {
	if b.bar == nil || done < b.next {
		return
	}
	b.next = done + b.step
	b.bar.Set64(min(done, b.last)) // a bar that is full is at its end, but there may be more work than was thought
}

// End takes the bar away.
func (b *Bar) End() {
	b.clear()
	b.bar = nil
}

func (b *Bar) clear() {
	if b.bar != nil {
		b.bar.Clear()
	}
}

// Beside returns a writer to w that makes room first, for output to the same terminal.
func (b *Bar) Beside(w io.Writer) io.Writer { return beside{b, w} }

type beside struct {
	bar *Bar
	w   io.Writer
}

func (b beside) Write(p []byte) (int, error) {
	b.bar.clear()
	return b.w.Write(p)
}
