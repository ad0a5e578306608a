// Package progress draws a progress bar on the last line of a terminal. The bar is erased before other output is
// written and when the work ends. Nothing is drawn unless standard error is a terminal.
package progress

import (
	"io"
	"math"
	"os"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"
)

// redrawInterval is the time between redraws. It also delays the first draw, so short jobs show no bar.
const redrawInterval = 200 * time.Millisecond

// Bytes is the unit for byte counts, which are shown with size prefixes (kB, MB) and a transfer rate.
const Bytes = "bytes"

// Bar is a progress bar. The zero value draws nothing until Start is called. A Bar is not safe for concurrent use.
type Bar struct {
	bar   *progressbar.ProgressBar // nil if the bar is hidden
	limit int64                    // upper bound of the displayed value
	step  int64                    // minimum progress between updates, to avoid reading the clock too often
	next  int64
}

// minWidth is the number of columns that the bar and its counters need. In a narrower terminal the line would wrap and
// could not be erased.
const minWidth = 60

// Visible reports whether standard error is a terminal that is wide enough for a bar.
func Visible() bool {
	width, _, err := term.GetSize(int(os.Stderr.Fd()))
	return err == nil && width >= minWidth && os.Getenv("TERM") != "dumb"
}

// Start shows the bar on standard error if [Visible] reports true. total is the amount of work in the given unit, or
// less than 1 if the amount is unknown.
func (b *Bar) Start(unit string, total int64) {
	if Visible() {
		b.start(os.Stderr, unit, total)
	}
}

func (b *Bar) start(to io.Writer, unit string, total int64) {
	*b = Bar{limit: total - 1, step: total / 1000}
	if total < 1 {
		total, b.limit = -1, math.MaxInt64
	}
	b.bar = progressbar.NewOptions64(total,
		progressbar.OptionSetWriter(to),
		progressbar.OptionSetTheme(progressbar.Theme{Saucer: "=", SaucerPadding: " ", BarStart: "[", BarEnd: "]"}),
		progressbar.OptionShowCount(),
		progressbar.OptionShowTotalBytes(total > 0),
		progressbar.OptionShowBytes(unit == Bytes),
		progressbar.OptionSetItsString(unit),
		progressbar.OptionThrottle(redrawInterval),
		progressbar.OptionSetSpinnerChangeInterval(0), // disables the library's drawing goroutine
		progressbar.OptionUseANSICodes(true),
	)
	if unit != Bytes {
		progressbar.OptionShowIts()(b.bar)
	}
	b.bar.Reset() // starts the clock, which delays the first draw
}

// Set records the amount of work completed so far.
func (b *Bar) Set(done int64) {
	if b.bar == nil || done < b.next {
		return
	}
	b.next = done + b.step
	// Stay below 100%, at which the library would stop updating the bar. The total may be an underestimate, so more
	// work may follow.
	b.bar.Set64(min(done, b.limit))
}

// End erases the bar.
func (b *Bar) End() {
	b.clear()
	b.bar = nil
}

func (b *Bar) clear() {
	if b.bar != nil {
		b.bar.Clear()
	}
}

// Wrap returns a writer that erases the bar before each write to w. Use it for output to the same terminal.
func (b *Bar) Wrap(w io.Writer) io.Writer { return erasingWriter{b, w} }

type erasingWriter struct {
	bar *Bar
	w   io.Writer
}

func (b erasingWriter) Write(p []byte) (int, error) {
	b.bar.clear()
	return b.w.Write(p)
}
