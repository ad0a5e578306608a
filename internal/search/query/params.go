package query

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
)

func noParam(name string) error {
	return Error("SEARCH_PARAM_NOT_FOUND Parameter not found `" + name + "`")
}

// deferError records the first parameter error. Parse returns it only if the query has no syntax error.
func (p *parser) deferError(err error) {
	if p.deferredErr == nil {
		p.deferredErr = err
	}
}

// lookup returns the value of a parameter. Each use copies or scans the value, so a short query could cause a lot of
// work by repeating a large parameter. lookup therefore rejects the query once the repeated bytes exceed a limit.
func (p *parser) lookup(name string) (value []byte, ok bool) {
	value, ok = p.Params[name]
	if !ok {
		return nil, false
	}
	if p.usedParams[name] {
		p.reusedBytes += len(value)
	} else if p.usedParams == nil {
		p.usedParams = map[string]bool{name: true}
	} else {
		p.usedParams[name] = true
	}
	if p.reusedBytes > budget.MaxQueryExpansion {
		p.deferError(errTooLarge)
		return nil, false
	}
	return value, true
}

// param returns the value of a parameter, and records an error if the parameter is missing.
func (p *parser) param(name string) []byte {
	value, ok := p.lookup(name)
	if !ok {
		p.deferError(noParam(name))
	}
	return value
}

// number returns the numeric value of a number or parameter token.
func (p *parser) number(t token) float64 {
	if t.kind != parameter {
		return t.value
	}
	text, ok := p.lookup(t.text)
	if !ok {
		p.deferError(noParam(t.text))
		return 0
	}
	value, ok := num.ParseFloat(text)
	if !ok {
		p.deferError(Error(fmt.Sprintf("SEARCH_NUMERIC_VALUE_INVALID Invalid numeric value (%s) for parameter `%s`",
			text, t.text)))
	}
	if t.negative {
		return -value
	}
	return value
}

// rangeBound is like parser.number, but for one end of a range, for which Redis has different error messages.
func (p *parser) rangeBound(t token, lower bool) float64 {
	if t.kind != parameter {
		return t.value
	}
	content, ok := p.lookup(t.text)
	if !ok {
		p.deferError(noParam(t.text))
		return 0
	}
	text := strings.TrimPrefix(string(content), "(")
	if text == "" {
		return 0
	}
	value, ok := num.ParseFloat([]byte(text))
	if t.negative {
		value = -value
	}
	infinity := math.Inf(1)
	if lower {
		infinity = -infinity
	}
	if !ok || (math.IsInf(value, 0) && value != infinity) {
		name := "upper"
		if lower {
			name = "lower"
		}
		p.deferError(Error("SEARCH_PARSE_ARGS Bad " + name + " range: " + text))
	}
	return value
}

// count returns the value of an integer or parameter token as a non-negative integer.
func (p *parser) count(t token) int {
	text := t.text
	if t.kind == parameter {
		content, ok := p.lookup(t.text)
		if !ok {
			p.deferError(noParam(t.text))
			return 0
		}
		text = string(content)
	}
	value, err := strconv.ParseInt(text, 10, 64)
	if t.kind == parameter && (err != nil || value < 0) {
		p.deferError(Error(fmt.Sprintf("SEARCH_NUMERIC_VALUE_INVALID Invalid numeric value (%s) for parameter `%s`",
			text, t.text)))
	}
	return int(value)
}
