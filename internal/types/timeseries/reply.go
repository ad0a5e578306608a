package timeseries

import (
	"bytes"
	"math"
	"strconv"

	"vermilion/internal/base/num"
	"vermilion/internal/net/resp"
)

// WriteSample writes a time and its values as one array.
func WriteSample(w *resp.Writer, time int64, values ...float64) {
	w.Array(1 + len(values))
	w.Int(time)
	for _, v := range values {
		WriteValue(w, v)
	}
}

// WriteValue writes the value of a sample: a double in RESP3, and a simple string in RESP2.
func WriteValue(w *resp.Writer, v float64) {
	if w.Proto == 3 {
		w.Double(v)
		return
	}
	w.Buf = append(appendValue(append(w.Buf, '+'), v), "\r\n"...)
}

// appendValue formats v as RedisTimeSeries does: with the fewest digits that round-trip, and with an exponent if v is
// less than 1 or those digits would have to be padded with zeros that v's precision does not cover.
func appendValue(dst []byte, v float64) []byte {
	const maxExact = 1 << 52
	switch abs := math.Abs(v); {
	case math.IsNaN(v):
		return append(dst, "NaN"...)
	case math.IsInf(v, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(v, -1):
		return append(dst, "-Infinity"...)
	case 1 <= abs && abs < maxExact && v == math.Trunc(v):
		return num.AppendInt(dst, int64(v))
	case abs == 0, 1 <= abs && abs < maxExact:
		return strconv.AppendFloat(dst, v, 'f', -1, 64)
	case maxExact <= abs && abs < 1e17:
		if plain := strconv.AppendFloat(dst, v, 'f', -1, 64); plain[len(plain)-1] != '0' {
			return plain
		}
	}
	dst = strconv.AppendFloat(dst, v, 'E', -1, 64)
	sign := bytes.LastIndexByte(dst, 'E') + 1
	exponent := bytes.TrimLeft(dst[sign+1:], "0")
	if dst[sign] == '-' {
		sign++
	}
	return append(dst[:sign], exponent...)
}

// WriteLabels writes labels: a map in RESP3, and an array of pairs in RESP2.
func WriteLabels(w *resp.Writer, labels Labels) {
	if w.Proto == 3 {
		w.Map(labels.Len())
	} else {
		w.Array(labels.Len())
	}
	for name, value := range labels.All() {
		if w.Proto != 3 {
			w.Array(2)
		}
		w.Bulk(name)
		w.Bulk(value)
	}
}
