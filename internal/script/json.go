package script

import (
	"math"
	"strconv"

	"vermilion/internal/script/lua"
)

// jsonConfig are the settings of one cjson table.
type jsonConfig struct {
	sparseConvert bool // excessively sparse arrays become objects; else they are an error
	sparseRatio   int  // an array is sparse if its last index is more than so many times its elements; 0: never
	sparseSafe    int  // an array whose last index is at most this is never sparse

	encodeDepth, decodeDepth int
	precision                int // digits of numbers
	keepBuffer               bool
	invalid                  int  // what becomes of infinities and the like: one of invalidOptions
	decodeInvalid            bool // they are understood
	markArrays               bool // arrays get arrayMark as their metatable
}

// isArray is the field of a metatable that makes its table an array, also if it is empty.
const isArray = "__is_cjson_array"

// arrayMark is the metatable of decoded arrays, so that empty ones do not come back as objects.
var arrayMark = func() *lua.Table {
	t := lua.NewTable(0, 1)
	t.SetField(isArray, lua.True)
	t.Seal()
	return t
}()

// invalidOptions are the names of jsonConfig.invalid.
var invalidOptions = []string{"off", "on", "null"}

const (
	invalidOff = iota
	invalidOn
	invalidNull
)

func newJSONConfig() *jsonConfig {
	return &jsonConfig{sparseRatio: 2, sparseSafe: 10, encodeDepth: 1000, decodeDepth: 1000, precision: 14, keepBuffer: true, decodeInvalid: true}
}

// openJSON makes a table cjson.
func (m *machine) openJSON(cfg *jsonConfig) *lua.Table {
	t := m.library([]named{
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
			cfg.sparseConvert = c.toggle(1, cfg.sparseConvert)
			cfg.sparseRatio = c.setting(2, cfg.sparseRatio, 0, math.MaxInt32)
			cfg.sparseSafe = c.setting(3, cfg.sparseSafe, 0, math.MaxInt32)
			return c.Return(lua.Bool(cfg.sparseConvert), lua.Number(float64(cfg.sparseRatio)), lua.Number(float64(cfg.sparseSafe)))
		}},
		{"encode_max_depth", jsonSetting(&cfg.encodeDepth, math.MaxInt32)},
		{"decode_max_depth", jsonSetting(&cfg.decodeDepth, math.MaxInt32)},
		{"encode_number_precision", jsonSetting(&cfg.precision, 14)},
		{"encode_keep_buffer", jsonToggle(&cfg.keepBuffer)},
		{"encode_invalid_numbers", func(c call) int {
			if v := c.Arg(1); v.Type() == lua.TypeBoolean {
				cfg.invalid = invalidOff
				if v.Truth() {
					cfg.invalid = invalidOn
				}
			} else if !c.None(1) {
				cfg.invalid = c.Option(1, "", invalidOptions...)
			}
			if cfg.invalid == invalidNull {
				return c.Return(lua.String("null"))
			}
			return c.Return(lua.Bool(cfg.invalid == invalidOn))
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

// jsonSetting is a function that changes a number, if it gets one, and returns it.
func jsonSetting(n *int, most int) function {
	return func(c call) int {
		*n = c.setting(1, *n, 1, most)
		return c.ReturnNumber(float64(*n))
	}
}

func jsonToggle(on *bool) function {
	return func(c call) int {
		*on = c.toggle(1, *on)
		return c.Return(lua.Bool(*on))
	}
}

// setting is argument i, a number from least to most, or the present value if there is none.
func (c call) setting(i, present, least, most int) int {
	if c.None(i) {
		return present
	}
	n := c.Int(i)
	if n < least || n > most {
		c.FailArg(i, "expected integer between %d and %d", least, most)
	}
	return n
}

// toggle is argument i, a bool, "on" or "off", or the present value if there is none.
func (c call) toggle(i int, present bool) bool {
	if v := c.Arg(i); v.Type() == lua.TypeBoolean {
		return v.Truth()
	}
	if c.None(i) {
		return present
	}
	return c.Option(i, "", invalidOptions[:2]...) == invalidOn
}

// jsonEncoder writes a value as JSON.
type jsonEncoder struct {
	c   call
	cfg *jsonConfig
	out []byte
}

func (e *jsonEncoder) refuse(v lua.Value, why string) {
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
		if meta := t.Metatable(); meta != nil && meta.Field(isArray).Truth() {
			e.array(t, t.Len(), depth)
		} else if n := e.elements(t); n > 0 {
			e.array(t, n, depth)
		} else {
			e.object(t, depth)
		}
	default:
		if !v.IsNil() && v != lua.Null {
			e.refuse(v, "type not supported")
		}
		e.out = append(e.out, "null"...)
	}
	if len(e.out) > maxText {
		e.c.FailPlain("%s", errNotEnough)
	}
}

// elements is the last index if the table is an array, or -1.
func (e *jsonEncoder) elements(t *lua.Table) int {
	last, n := int32(0), 0
	for k := range t.All {
		e.c.Work(1)
		f, ok := k.AsNumber()
		if !ok || f < 1 || f != math.Floor(f) {
			return -1
		}
		last = lastIndex(last, f)
		n++
	}
	if e.cfg.sparseRatio > 0 && int(last)/e.cfg.sparseRatio >= n && int(last) > n*e.cfg.sparseRatio && int(last) > e.cfg.sparseSafe {
		if !e.cfg.sparseConvert {
			e.refuse(t.Value(), "excessively sparse array")
		}
		return -1
	}
	return int(last)
}

// lastIndex is the greater of an index and a number, as cjson has it in C: what is too large for an int becomes the
// least of them.
func lastIndex(last int32, f float64) int32 {
	switch {
	case f <= float64(last):
		return last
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
			e.refuse(k, "table key must be a number or string")
		}
		e.out = append(e.out, ':')
		e.value(v, depth)
	}
	e.out = append(e.out, '}')
}

func (e *jsonEncoder) number(v lua.Value) {
	f, _ := v.AsNumber()
	if math.IsInf(f, 0) || math.IsNaN(f) {
		switch {
		case e.cfg.invalid == invalidOff:
			e.refuse(v, "must not be NaN or Inf")
		case e.cfg.invalid == invalidNull:
			e.out = append(e.out, "null"...)
			return
		case math.IsNaN(f):
			e.out = append(e.out, "nan"...)
			return
		}
	}
	e.out = lua.AppendGeneral(e.out, f, e.cfg.precision)
}

// jsonEscapes are the escapes by byte; 0: none, 'u': by number.
var jsonEscapes = func() (escapes [256]byte) {
	for i := range ' ' {
		escapes[i] = 'u'
	}
	escapes[127] = 'u'
	for i, to := range map[byte]byte{'\b': 'b', '\t': 't', '\n': 'n', '\f': 'f', '\r': 'r', '"': '"', '\\': '\\', '/': '/'} {
		escapes[i] = to
	}
	return escapes
}()

func (e *jsonEncoder) text(text string) {
	const block = 64 << 10 // between two of which the script can be ended
	e.out = append(e.out, '"')
	for ; len(text) > block; text = text[block:] {
		e.escape(text[:block])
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
