package script

import (
	"math"
	"strconv"

	"vermilion/internal/script/lua"
)

// jsonConfig holds the settings of one instance of the cjson library.
type jsonConfig struct {
	sparseConvert bool // encode excessively sparse arrays as objects instead of failing
	// an array is excessively sparse if its highest index > sparseRatio * its element count; 0 disables the check
	sparseRatio int
	sparseSafe  int // an array whose highest index is at most sparseSafe never counts as excessively sparse

	encodeDepth, decodeDepth int
	precision                int // significant digits of encoded numbers
	keepBuffer               bool
	encodeInvalid            int  // how to encode NaN and infinities; an index into nonFiniteModes
	decodeInvalid            bool // accept numbers that are not valid JSON, such as NaN and infinities
	markArrays               bool // set arrayMetatable on decoded arrays
}

// isArrayField is the metatable field that makes a table encode as an array even if it is empty.
const isArrayField = "__is_cjson_array"

// arrayMetatable is the metatable of decoded arrays. An empty Lua table is normally encoded as {}; with this metatable,
// a decoded [] is encoded as [] again.
var arrayMetatable = func() *lua.Table {
	t := lua.NewTable(0, 1)
	t.SetField(isArrayField, lua.True)
	t.Seal()
	return t
}()

// nonFiniteModes holds the names of the values of jsonConfig.encodeInvalid.
var nonFiniteModes = []string{"off", "on", "null"}

const (
	nonFiniteError = iota
	nonFiniteAllow
	nonFiniteNull
)

func newJSONConfig() *jsonConfig {
	return &jsonConfig{sparseRatio: 2, sparseSafe: 10, encodeDepth: 1000, decodeDepth: 1000, precision: maxJSONDigits,
		keepBuffer: true, decodeInvalid: true}
}

// openJSON returns a new cjson table with the settings cfg.
func (m *vm) openJSON(cfg *jsonConfig) *lua.Table {
	t := m.library([]libraryFunc{
		{"encode", func(c call) int {
			if c.Len() != 1 {
				c.FailArg(1, "expected 1 argument")
			}
			e := jsonEncoder{c: c, cfg: cfg, out: c.m.scratch[:0]}
			e.value(c.Arg(1), 0)
			return c.returnScratch(e.out)
		}},
		{"decode", func(c call) int { return c.Return(decodeJSON(c, cfg)) }},
		{"encode_sparse_array", func(c call) int {
			c.requireExclusive()
			cfg.sparseConvert = c.boolSetting(1, cfg.sparseConvert)
			cfg.sparseRatio = c.intSetting(2, cfg.sparseRatio, 0, math.MaxInt32)
			cfg.sparseSafe = c.intSetting(3, cfg.sparseSafe, 0, math.MaxInt32)
			return c.Return(lua.Bool(cfg.sparseConvert), lua.Number(float64(cfg.sparseRatio)),
				lua.Number(float64(cfg.sparseSafe)))
		}},
		{"encode_max_depth", jsonSetting(&cfg.encodeDepth, math.MaxInt32)},
		{"decode_max_depth", jsonSetting(&cfg.decodeDepth, math.MaxInt32)},
		{"encode_number_precision", jsonSetting(&cfg.precision, maxJSONDigits)},
		{"encode_keep_buffer", jsonToggle(&cfg.keepBuffer)},
		{"encode_invalid_numbers", func(c call) int {
			c.requireExclusive()
			if v := c.Arg(1); v.Type() == lua.TypeBoolean {
				cfg.encodeInvalid = nonFiniteError
				if v.Truth() {
					cfg.encodeInvalid = nonFiniteAllow
				}
			} else if !c.IsNoneOrNil(1) {
				cfg.encodeInvalid = c.Option(1, "", nonFiniteModes...)
			}
			if cfg.encodeInvalid == nonFiniteNull {
				return c.Return(lua.String("null"))
			}
			return c.Return(lua.Bool(cfg.encodeInvalid == nonFiniteAllow))
		}},
		{"decode_invalid_numbers", jsonToggle(&cfg.decodeInvalid)},
		{"decode_array_with_array_mt", jsonToggle(&cfg.markArrays)},
		{"new", func(c call) int { return c.Return(c.m.openJSON(newJSONConfig()).Value()) }},
	})
	t.SetField("null", lua.Null)
	t.SetField("_NAME", lua.String("cjson"))
	t.SetField("_VERSION", lua.String("2.1.0"))
	return t
}

// jsonSetting returns a library function that reads or changes the integer setting *n. If the function is given an
// argument, which must be between 1 and high, it stores the argument in *n. It always returns *n.
func jsonSetting(n *int, high int) function {
	return func(c call) int {
		c.requireExclusive()
		*n = c.intSetting(1, *n, 1, high)
		return c.ReturnNumber(float64(*n))
	}
}

// jsonToggle is like jsonSetting, for a boolean setting.
func jsonToggle(on *bool) function {
	return func(c call) int {
		c.requireExclusive()
		*on = c.boolSetting(1, *on)
		return c.Return(lua.Bool(*on))
	}
}

// intSetting returns argument i, which must be an integer in [low, high]. If the argument is absent, it returns
// fallback.
func (c call) intSetting(i, fallback, low, high int) int {
	if c.IsNoneOrNil(i) {
		return fallback
	}
	n := c.Int(i)
	if n < low || n > high {
		c.FailArg(i, "expected integer between %d and %d", low, high)
	}
	return n
}

// boolSetting returns argument i, which must be a boolean, "on" or "off". If the argument is absent, it returns
// fallback.
func (c call) boolSetting(i int, fallback bool) bool {
	if v := c.Arg(i); v.Type() == lua.TypeBoolean {
		return v.Truth()
	}
	if c.IsNoneOrNil(i) {
		return fallback
	}
	return c.Option(i, "", nonFiniteModes[:2]...) == nonFiniteAllow // the first two modes are "off" and "on"
}

// jsonEncoder implements cjson.encode.
type jsonEncoder struct {
	c   call
	cfg *jsonConfig
	out []byte
}

func (e *jsonEncoder) fail(v lua.Value, why string) {
	e.c.Fail("Cannot serialise %s: %s", v.Type(), why)
}

func (e *jsonEncoder) value(v lua.Value, depth int) {
	e.c.Work(1)
	switch v.Type() {
	case lua.TypeString:
		text, _ := v.AsString()
		e.text(text)
	case lua.TypeNumber:
		e.number(v)
	case lua.TypeBoolean:
		e.out = strconv.AppendBool(e.out, v.Truth())
	case lua.TypeTable:
		t := v.AsTable()
		depth++
		if depth > e.cfg.encodeDepth || depth > maxResults/3 {
			e.c.Fail("Cannot serialise, excessive nesting (%d)", depth)
		}
		if meta := t.Metatable(); meta != nil && meta.Field(isArrayField).Truth() {
			e.array(t, t.Len(), depth)
		} else if n := e.arrayLength(t); n > 0 {
			e.array(t, n, depth)
		} else {
			e.object(t, depth)
		}
	default:
		if !v.IsNil() && v != lua.Null {
			e.fail(v, "type not supported")
		}
		e.out = append(e.out, "null"...)
	}
	e.checkLength()
}

func (e *jsonEncoder) checkLength() {
	if len(e.out) > maxStringLen {
		e.c.FailPlain("%s", errNoMemory)
	}
}

// arrayLength returns the largest index of t if t can be encoded as an array, and -1 otherwise.
func (e *jsonEncoder) arrayLength(t *lua.Table) int {
	last, n := int32(0), 0
	for k := range t.All {
		e.c.Work(1)
		f, ok := k.AsNumber()
		if !ok || f < 1 || f != math.Floor(f) {
			return -1
		}
		last = maxIndex(last, f)
		n++
	}
	if e.cfg.sparseRatio > 0 && int(last)/e.cfg.sparseRatio >= n && int(last) > n*e.cfg.sparseRatio &&
		int(last) > e.cfg.sparseSafe {
		if !e.cfg.sparseConvert {
			e.fail(t.Value(), "excessively sparse array")
		}
		return -1
	}
	return int(last)
}

// maxIndex returns the larger of highest and f. If f overflows an int32, the result is math.MinInt32, as in cjson's C
// code.
func maxIndex(highest int32, f float64) int32 {
	switch {
	case f <= float64(highest):
		return highest
	case f > math.MaxInt32:
		return math.MinInt32
	}
	return int32(f)
}

func (e *jsonEncoder) array(t *lua.Table, n, depth int) {
	e.out = append(e.out, '[')
	for i := 1; i <= n; i++ {
		if i > 1 {
			e.out = append(e.out, ',')
		}
		e.value(t.Index(i), depth)
	}
	e.out = append(e.out, ']')
}

func (e *jsonEncoder) object(t *lua.Table, depth int) {
	e.out = append(e.out, '{')
	first := true
	for k, v := range t.All {
		if !first {
			e.out = append(e.out, ',')
		}
		first = false
		switch k.Type() {
		case lua.TypeNumber:
			e.out = append(e.out, '"')
			e.number(k)
			e.out = append(e.out, '"')
		case lua.TypeString:
			text, _ := k.AsString()
			e.text(text)
		default:
			e.fail(k, "table key must be a number or string")
		}
		e.out = append(e.out, ':')
		e.value(v, depth)
	}
	e.out = append(e.out, '}')
}

// maxJSONDigits is the default and the highest value of encode_number_precision.
const maxJSONDigits = 14

func (e *jsonEncoder) number(v lua.Value) {
	f, _ := v.AsNumber()
	if math.IsInf(f, 0) || math.IsNaN(f) {
		switch {
		case e.cfg.encodeInvalid == nonFiniteError:
			e.fail(v, "must not be NaN or Inf")
		case e.cfg.encodeInvalid == nonFiniteNull:
			e.out = append(e.out, "null"...)
			return
		case math.IsNaN(f):
			e.out = append(e.out, "nan"...)
			return
		}
	}
	// Rounding would change IDs and times in microseconds, so integers are exact unless the script asks for few digits.
	switch isExact := e.cfg.precision == maxJSONDigits && f == math.Trunc(f) && f != 0 && !math.IsInf(f, 0); {
	case isExact && math.Abs(f) <= 1<<53:
		e.out = strconv.AppendInt(e.out, int64(f), 10)
	case isExact:
		e.out = strconv.AppendFloat(e.out, f, 'e', -1, 64)
	default:
		e.out = lua.AppendGeneral(e.out, f, e.cfg.precision)
	}
}

// jsonEscapes maps each byte to its escape letter: 0 for no escape, 'u' for a \u00XX escape.
var jsonEscapes = func() (escapes [256]byte) {
	for i := range ' ' {
		escapes[i] = 'u'
	}
	escapes[127] = 'u'
	for i, to := range map[byte]byte{'\b': 'b', '\t': 't', '\n': 'n', '\f': 'f', '\r': 'r', '"': '"', '\\': '\\',
		'/': '/'} {
		escapes[i] = to
	}
	return escapes
}()

func (e *jsonEncoder) text(text string) {
	// a long string is escaped in blocks of this size, so that the script can be interrupted between them
	const block = 64 << 10
	e.out = append(e.out, '"')
	for ; len(text) > block; text = text[block:] {
		e.escape(text[:block])
		e.checkLength() // escapes make a string up to six times as long
		e.c.Work(block >> 6)
	}
	e.escape(text)
	e.out = append(e.out, '"')
}

func (e *jsonEncoder) escape(text string) {
	const hex = "0123456789abcdef"
	out, from := e.out, 0
	for i := range len(text) {
		escape := jsonEscapes[text[i]]
		if escape == 0 {
			continue
		}
		out = append(out, text[from:i]...)
		from = i + 1
		if escape == 'u' {
			out = append(out, '\\', 'u', '0', '0', hex[text[i]>>4], hex[text[i]&15])
		} else {
			out = append(out, '\\', escape)
		}
	}
	e.out = append(out, text[from:]...)
}
