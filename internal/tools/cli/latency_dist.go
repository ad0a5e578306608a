package cli

import (
	"fmt"
	"math"
	"time"
)

// distBuckets holds the upper bound, in microseconds, and the letter of each --latency-dist bucket. The last bucket is
// unbounded.
var distBuckets = [...]struct {
	maxUs  int64
	letter byte
}{
	{10, '.'}, {125, '-'}, {250, '*'}, {500, '#'},
	{1e3, '1'}, {2e3, '2'}, {3e3, '3'}, {4e3, '4'}, {5e3, '5'}, {6e3, '6'}, {7e3, '7'}, {8e3, '8'}, {9e3, '9'},
	{10e3, 'A'}, {20e3, 'B'}, {30e3, 'C'}, {40e3, 'D'}, {50e3, 'E'},
	{100e3, 'F'}, {200e3, 'G'}, {300e3, 'H'}, {400e3, 'I'}, {500e3, 'J'},
	{1e6, 'K'}, {2e6, 'L'}, {4e6, 'M'}, {8e6, 'N'}, {16e6, 'O'}, {30e6, 'P'}, {60e6, 'Q'},
	{math.MaxInt64, '?'},
}

// The palettes hold 256-color terminal codes, ordered from 0% to 100% of the samples.
var (
	paletteColor = []int{0, 233, 234, 235, 237, 239, 241, 243, 245, 247, 144, 143, 142, 184, 226, 214, 208, 202, 196}
	paletteMono  = []int{0, 233, 234, 235, 237, 239, 241, 243, 245, 247, 249, 251, 253}
)

// latencyDistMode implements --latency-dist. Every second it prints one letter per bucket, with a background color that
// shows the bucket's share of the samples.
func (c *CLI) latencyDistMode() error {
	interval := time.Second
	if c.opt.IntervalUs != 0 {
		interval = time.Duration(c.opt.IntervalUs) * time.Microsecond
	}
	palette := paletteColor
	if c.opt.Mono {
		palette = paletteMono
	}
	var counts [len(distBuckets)]int64
	total := int64(0)
	lines := 0
	start := time.Now()
	for {
		us, err := c.pingUs()
		if err != nil {
			return err
		}
		b := 0
		for us > distBuckets[b].maxUs {
			b++
		}
		counts[b]++
		total++
		if time.Since(start) > interval {
			if lines%20 == 0 {
				c.distLegend(palette)
			}
			lines++
			c.out.WriteString("\x1b[38;5;0m")
			for i, n := range counts {
				share := math.Ceil(float64(n) / float64(total) * float64(len(palette)-1))
				fmt.Fprintf(c.out, "\x1b[48;5;%dm%c", palette[int(share)], distBuckets[i].letter)
			}
			c.out.WriteString("\x1b[0m\n")
			if err := c.flush(); err != nil {
				return err
			}
			start = time.Now()
			total = 0
			counts = [len(distBuckets)]int64{}
		}
		time.Sleep(samplePause)
	}
}

func (c *CLI) distLegend(palette []int) {
	c.out.WriteString("---------------------------------------------\n" +
		". - * #          .01 .125 .25 .5 milliseconds\n" +
		"1,2,3,...,9      from 1 to 9     milliseconds\n" +
		"A,B,C,D,E        10,20,30,40,50  milliseconds\n" +
		"F,G,H,I,J        .1,.2,.3,.4,.5       seconds\n" +
		"K,L,M,N,O,P,Q,?  1,2,4,8,16,30,60,>60 seconds\n" +
		"From 0 to 100%: ")
	for _, color := range palette {
		fmt.Fprintf(c.out, "\x1b[48;5;%dm ", color)
	}
	c.out.WriteString("\x1b[0m\n---------------------------------------------\n")
}
