package expression

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// This file implements the date and time functions. Timestamps are Unix seconds, and the time zone is always UTC.

// timeFunc wraps f as a built-in function that takes a timestamp. The built-in returns null if the timestamp is invalid
// or negative.
func timeFunc(f func(time.Time) int64) func([]Value) (Value, error) {
	return func(args []Value) (Value, error) {
		t, ok := toTime(args[0])
		if !ok || t.Unix() < 0 {
			return null, nil
		}
		return NumberValue(float64(f(t))), nil
	}
}

// maxTime is the last second of the largest year that C's struct tm can represent.
const maxTime = 67768036191676799

func toTime(v Value) (t time.Time, ok bool) {
	f, ok := v.ToNumber()
	if !ok || !(math.Abs(f) <= maxTime) {
		return t, false
	}
	return time.Unix(int64(f), 0).UTC(), true
}

func minute(t time.Time) int64      { return t.Unix() - t.Unix()%60 }
func hour(t time.Time) int64        { return t.Unix() - t.Unix()%3600 }
func day(t time.Time) int64         { return t.Unix() - t.Unix()%86400 }
func month(t time.Time) int64       { return day(t) - int64(t.Day()-1)*86400 }
func year(t time.Time) int64        { return int64(t.Year()) }
func monthOfYear(t time.Time) int64 { return int64(t.Month()) - 1 }
func dayOfMonth(t time.Time) int64  { return int64(t.Day()) }
func dayOfWeek(t time.Time) int64   { return int64(t.Weekday()) }
func dayOfYear(t time.Time) int64   { return int64(t.YearDay()) - 1 }

// maxTimeText is the maximum length in bytes of a formatted time.
const maxTimeText = 1023

// formatTime implements timefmt(), which formats a timestamp like C's strftime.
func formatTime(args []Value) (Value, error) {
	pattern := "%FT%TZ"
	if len(args) == 2 {
		if args[1].Kind != Text {
			return Value{}, wrongKind(args, 1, "time", "TYPE(v, RSValueType_String)")
		}
		pattern = args[1].Text
	}
	t, ok := toTime(args[0])
	if !ok {
		return null, nil
	}
	var b []byte
	for i := 0; i < len(pattern) && len(b) <= maxTimeText; i++ {
		if pattern[i] != '%' || i+1 == len(pattern) {
			b = append(b, pattern[i])
			continue
		}
		i++
		b = appendTime(b, t, pattern[i])
	}
	if len(b) == 0 || len(b) > maxTimeText {
		return null, nil
	}
	return TextValue(string(b)), nil
}

// layouts maps strftime conversion specifiers to equivalent layouts of package time.
var layouts = map[byte]string{
	'a': "Mon", 'A': "Monday", 'b': "Jan", 'h': "Jan", 'B': "January", 'c': "Mon Jan _2 15:04:05 2006", 'd': "02",
	'D': "01/02/06", 'e': "_2", 'F': "2006-01-02", 'H': "15", 'I': "03", 'j': "002", 'm': "01", 'M': "04", 'p': "PM",
	'P': "pm", 'r': "03:04:05 PM", 'R': "15:04", 'S': "05", 'T': "15:04:05", 'x': "01/02/06", 'X': "15:04:05",
	'y': "06", 'z': "-0700",
}

// appendTime appends the expansion of one strftime conversion specifier. An unknown specifier is copied unchanged.
func appendTime(b []byte, t time.Time, letter byte) []byte {
	if layout := layouts[letter]; layout != "" {
		return t.AppendFormat(b, layout)
	}
	isoYear, isoWeek := t.ISOWeek()
	weekday := int(t.Weekday())
	switch letter {
	case 'n':
		return append(b, '\n')
	case 't':
		return append(b, '\t')
	case '%':
		return append(b, '%')
	case 'Z':
		return append(b, "GMT"...)
	case 's':
		return strconv.AppendInt(b, t.Unix(), 10)
	case 'Y':
		return strconv.AppendInt(b, int64(t.Year()), 10)
	case 'G':
		return strconv.AppendInt(b, int64(isoYear), 10)
	case 'C':
		return appendPadded(b, t.Year()/100, '0')
	case 'g':
		return appendPadded(b, isoYear%100, '0')
	case 'V':
		return appendPadded(b, isoWeek, '0')
	case 'u':
		return strconv.AppendInt(b, int64((weekday+6)%7+1), 10)
	case 'w':
		return strconv.AppendInt(b, int64(weekday), 10)
	case 'U': // week of the year, with weeks starting on Sunday
		return appendPadded(b, (t.YearDay()+6-weekday)/7, '0')
	case 'W': // week of the year, with weeks starting on Monday
		return appendPadded(b, (t.YearDay()+6-(weekday+6)%7)/7, '0')
	case 'k':
		return appendPadded(b, t.Hour(), ' ')
	case 'l':
		return appendPadded(b, (t.Hour()+11)%12+1, ' ')
	}
	return append(b, '%', letter)
}

// appendPadded appends n, padded on the left to two characters.
func appendPadded(b []byte, n int, pad byte) []byte {
	if n >= 0 && n < 10 {
		b = append(b, pad)
	}
	return strconv.AppendInt(b, int64(n), 10)
}

// parseTime implements parsetime(), which parses a time like C's strptime. It returns null if the string does not match
// the format.
func parseTime(args []Value) (Value, error) {
	if err := requireStrings(args, "parsetime"); err != nil {
		return Value{}, err
	}
	r := timeParser{text: args[0].Text, year: 1900, day: 0}
	if !r.parse(args[1].Text) {
		return null, nil
	}
	hour := r.hour
	if r.twelveHour {
		hour %= 12
		if r.afternoon {
			hour += 12
		}
	}
	t := time.Date(r.year, time.Month(r.month+1), r.day, hour, r.minute, r.second, 0, time.UTC)
	return NumberValue(float64(t.Unix() - int64(r.offset))), nil
}

// timeParser holds the state of parseTime.
type timeParser struct {
	text                                   string // unparsed input
	year, month, day, hour, minute, second int    // month is zero-based
	// twelveHour is set if hour is on the 12-hour clock, and afternoon is set if the input says PM.
	twelveHour, afternoon bool
	offset                int // seconds east of UTC
}

// compositeSpecifiers maps shorthand specifiers, such as %F, to the formats that they stand for.
var compositeSpecifiers = map[byte]string{
	'D': "%m/%d/%y", 'x': "%m/%d/%y", 'F': "%Y-%m-%d", 'R': "%H:%M", 'T': "%H:%M:%S", 'X': "%H:%M:%S",
	'r': "%I:%M:%S %p", 'c': "%a %b %e %H:%M:%S %Y",
}

// parse consumes input according to format and reports whether it matched. White space in the format matches any amount
// of white space.
func (r *timeParser) parse(format string) bool {
	for i := 0; i < len(format); i++ {
		c := format[i]
		switch {
		case c == ' ' || (c >= '\t' && c <= '\r'):
			r.skipSpaces()
		case c == '%' && i+1 < len(format):
			i++
			if long := compositeSpecifiers[format[i]]; long != "" {
				if !r.parse(long) {
					return false
				}
			} else if !r.specifier(format[i]) {
				return false
			}
		case r.text == "" || r.text[0] != c:
			return false
		default:
			r.text = r.text[1:]
		}
	}
	return true
}

func (r *timeParser) skipSpaces() { r.text = strings.TrimLeft(r.text, " \t\n\v\f\r") }

// specifier consumes the input for one conversion specifier.
func (r *timeParser) specifier(letter byte) (ok bool) {
	switch letter {
	case 'Y':
		return r.number(&r.year, 0, 9999)
	case 'y':
		ok = r.number(&r.year, 0, 99)
		if r.year < 69 {
			r.year += 100
		}
		r.year += 1900
		return ok
	case 'm':
		ok = r.number(&r.month, 1, 12)
		r.month--
		return ok
	case 'd', 'e':
		return r.number(&r.day, 1, 31)
	case 'H', 'k':
		r.twelveHour = false
		return r.number(&r.hour, 0, 23)
	case 'I', 'l':
		r.twelveHour = true
		return r.number(&r.hour, 1, 12)
	case 'M':
		return r.number(&r.minute, 0, 59)
	case 'S':
		return r.number(&r.second, 0, 61)
	}
	return r.otherSpecifier(letter)
}

// otherSpecifier handles the non-numeric specifiers, and the numeric ones that do not affect the result.
func (r *timeParser) otherSpecifier(letter byte) (ok bool) {
	var ignored int
	switch letter {
	case 'b', 'B', 'h':
		return r.name(&r.month, 12, func(i int) string { return time.Month(i + 1).String() })
	case 'a', 'A':
		return r.name(&ignored, 7, func(i int) string { return time.Weekday(i).String() })
	case 'p':
		half := 0
		ok = r.name(&half, 2, func(i int) string { return [...]string{"AM", "PM"}[i] })
		r.afternoon = half == 1
		return ok
	case 'j':
		return r.number(&ignored, 1, 366)
	case 'U', 'W':
		return r.number(&ignored, 0, 53)
	case 'w':
		return r.number(&ignored, 0, 6)
	case 'n', 't':
		r.skipSpaces()
		return true
	case 'z':
		return r.zone()
	case '%':
		if r.text == "" || r.text[0] != '%' {
			return false
		}
		r.text = r.text[1:]
		return true
	}
	return false
}

// number consumes a number from minValue to maxValue. It reads at most as many digits as maxValue has.
func (r *timeParser) number(dst *int, minValue, maxValue int) bool {
	r.skipSpaces()
	n := min(digitsLen(r.text), len(strconv.Itoa(maxValue)))
	if n == 0 {
		return false
	}
	*dst, _ = strconv.Atoi(r.text[:n])
	r.text = r.text[n:]
	return *dst >= minValue && *dst <= maxValue
}

// name consumes one of the names nameOf(0) to nameOf(n-1), either in full or abbreviated to three letters, ignoring
// case. It stores the index of the name in *dst.
func (r *timeParser) name(dst *int, n int, nameOf func(int) string) bool {
	for i := range n {
		for _, name := range []string{nameOf(i), nameOf(i)[:min(3, len(nameOf(i)))]} {
			if len(r.text) >= len(name) && strings.EqualFold(r.text[:len(name)], name) {
				*dst, r.text = i, r.text[len(name):]
				return true
			}
		}
	}
	return false
}

// zone consumes a UTC offset such as Z, +0200 or -02:30.
func (r *timeParser) zone() bool {
	r.skipSpaces()
	if strings.HasPrefix(r.text, "Z") {
		r.text = r.text[1:]
		return true
	}
	if r.text == "" || (r.text[0] != '+' && r.text[0] != '-') {
		return false
	}
	sign := 1
	if r.text[0] == '-' {
		sign = -1
	}
	r.text = r.text[1:]
	var hours, minutes int
	if !r.number(&hours, 0, 14) {
		return false
	}
	r.text = strings.TrimPrefix(r.text, ":")
	if digitsLen(r.text) >= 2 && !r.number(&minutes, 0, 59) {
		return false
	}
	r.offset = sign * (hours*3600 + minutes*60)
	return true
}
