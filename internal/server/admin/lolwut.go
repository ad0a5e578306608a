package admin

import (
	"math"

	"vermilion/internal/command"
	"vermilion/internal/server/engine"
)

var lolwutHandlers = map[string]engine.Handler{"lolwut": lolwut}

// The picture size in characters is limited, so that drawing takes no noticeable time.
const lolwutMaxColumns, lolwutMaxRows = 200, 100

// lolwut implements LOLWUT [VERSION version [argument ...]]. It replies with the server version. For versions 5 and 6,
// Redis also draws a picture. This server then draws its own random picture, which has the same size as Redis's.
func lolwut(_ *engine.Session, c *command.Ctx) {
	var text []byte
	if len(c.Args) >= 3 && c.Is(1, "version") {
		version, ok := c.IntArg(2)
		if !ok {
			return
		}
		columns, rows, ok := lolwutSize(c, version)
		if !ok {
			return
		}
		if rows > 0 {
			text = append(drawPond(nil, columns, rows, c.W.Rng.Float64), '\n')
		}
	}
	name, number := c.Cfg.Identity()
	title := "Redis"
	if name == "valkey" {
		title = "Valkey"
	}
	c.Verbatim("txt", append(text, title+" ver. "+number+"\n"...))
}

// lolwutSize returns the picture size in characters, or 0 if the version has no picture. If an argument is not a
// number, it writes an error reply and ok is false.
func lolwutSize(c *command.Ctx, version int64) (columns, rows int, ok bool) {
	var size []int64
	switch version {
	case 5:
		size = []int64{66, 8, 12} // columns, squares in a row, squares in a column
	case 6:
		size = []int64{80, 20}
	default:
		return 0, 0, true
	}
	for i := range size {
		if 3+i < len(c.Args) {
			if size[i], ok = c.IntArg(3 + i); !ok {
				return 0, 0, false
			}
		}
		size[i] = min(max(size[i], 1), lolwutMaxColumns)
	}
	height := size[1]
	if version == 5 { // Redis draws a grid of squares with a margin, at 2x4 dots per character
		margin := int64(0)
		if size[0] > 2 {
			margin = 2
		}
		height = ((2*size[0]-2*margin)*size[2]/size[1] + 2*margin + 3) / 4
	}
	return int(size[0]), int(min(height, lolwutMaxRows)), true
}

// drawPond appends ASCII art of ripples: the sum of circular waves around a few random points.
func drawPond(dst []byte, columns, rows int, random func() float64) []byte {
	const shades = " .:-=+*#%@"
	type drop struct{ x, y, ring, age float64 }
	drops := make([]drop, 4)
	for i := range drops {
		drops[i] = drop{random() * float64(columns), random() * float64(rows), 2 + 3*random(), 2 * math.Pi * random()}
	}
	for y := range rows {
		for x := range columns {
			level := 0.0
			for _, d := range drops {
				r := math.Hypot(float64(x)-d.x, 2*(float64(y)-d.y)) // a character is twice as high as wide
				level += math.Cos(r/d.ring-d.age) * math.Exp(-r/float64(columns))
			}
			shade := int((level + 1.5) / 3 * float64(len(shades)))
			dst = append(dst, shades[min(max(shade, 0), len(shades)-1)])
		}
		dst = append(dst, '\n')
	}
	return dst
}
