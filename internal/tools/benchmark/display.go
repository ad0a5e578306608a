package benchmark

import (
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"
)

const displayEvery = 250 * time.Millisecond

// display shows the progress of a load (one test run) on one line of a terminal.
type display struct {
	out      io.Writer
	title    string
	idle     bool
	width    int        // length of the text currently displayed
	maxWidth func() int // returns the longest line that does not wrap; a wrapped line could not be erased
}

// newDisplay returns a display for out, or nil if out is not a terminal. A nil display shows nothing.
func newDisplay(out io.Writer) *display {
	f, ok := out.(*os.File)
	if !ok {
		return nil
	}
	if st, err := f.Stat(); err != nil || st.Mode()&os.ModeCharDevice == 0 {
		return nil
	}
	return &display{out: out, maxWidth: func() int {
		width, _, err := term.GetSize(int(f.Fd()))
		if err != nil || width == 0 {
			width = 80
		}
		return width - 1
	}}
}

// start displays the progress of l until the returned function is called.
func (d *display) start(l *load) (stopDisplay func()) {
	if d == nil {
		return func() {}
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(displayEvery)
		defer tick.Stop()
		var last progress
		for {
			select {
			case <-tick.C:
				now := l.progress()
				d.show(now, last)
				last = now
			case <-stop:
				d.print("")
				return
			}
		}
	}()
	return func() {
		close(stop)
		<-stopped
	}
}

// progress is a snapshot of a running load's counters.
type progress struct {
	elapsed     time.Duration
	finished    int64
	sumUs       int64
	connections int64
}

func (l *load) progress() progress {
	p := progress{elapsed: time.Duration(l.now() - l.began), connections: l.connections.Load()}
	for _, w := range l.workers {
		p.finished += w.finished.Load()
		p.sumUs += w.sumUs.Load()
	}
	return p
}

func (d *display) show(now, last progress) {
	if d.idle {
		d.print(fmt.Sprintf("clients: %d", now.connections))
		return
	}
	since := progress{elapsed: now.elapsed - last.elapsed, finished: now.finished - last.finished,
		sumUs: now.sumUs - last.sumUs}
	figures := fmt.Sprintf(": rps=%.1f (overall: %.1f) avg_msec=%.3f (overall: %.3f)",
		since.perSecond(), now.perSecond(), since.avgMs(), now.avgMs())
	width := d.maxWidth()
	d.print(truncate(truncate(d.title, width-len(figures))+figures, width))
}

// truncate returns the first n characters of s.
func truncate(s string, n int) string {
	runes := []rune(s)
	return string(runes[:max(0, min(n, len(runes)))])
}

func (p progress) perSecond() float64 { return float64(p.finished) / p.elapsed.Seconds() }

func (p progress) avgMs() float64 { return float64(p.sumUs) / float64(max(1, p.finished)) / 1000 }

// print replaces the displayed line.
func (d *display) print(text string) {
	fmt.Fprintf(d.out, "%*s\r%s\r", d.width, "", text)
	d.width = len(text)
}
