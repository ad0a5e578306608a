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

// complain keeps the first thing that is wrong with a parameter until the syntax is known to be right.
func (p *parser) complain(err error) {
	if p.late == nil {
		p.late = err
	}
}

// lookup returns the value of a parameter, if there is one. Each use copies or scans the value, so a query that uses
// large parameters too often is refused.
func (p *parser) lookup(name string) (value []byte, ok bool) {
	value, ok = p.Params[name]
	if !ok {
		return nil, false
	}
	if p.used[name] {
		p.repeated += len(value)
	} else if p.used == nil {
		p.used = map[string]bool{name: true}
	} else {
		p.used[name] = true
	}
	if p.repeated > budget.MaxQueryExpansion {
		p.complain(errTooLarge)
		return nil, false
	}
	return value, true
}

// param returns the value of a parameter.
func (p *parser) param(name string) []byte {
	value, ok := p.lookup(name)
	if !ok {
		p.complain(noParam(name))
	}
	return value
}

// number returns the value of a number or of a parameter.
func (p *parser) number(t token) float64 {
	if t.kind != parameter {
		return t.value
	}
	text, ok := p.lookup(t.text)
	if !ok {
		p.complain(noParam(t.text))
		return 0
	}
	value, ok := num.ParseFloat(text)
	if !ok {
		p.complain(Error(fmt.Sprintf("SEARCH_NUMERIC_VALUE_INVALID Invalid numeric value (%s) for parameter `%s`",
			text, t.text)))
	}
	if t.negative {
		return -value
	}
	return value
}

// limit is number for the end of a range, whose error has other words.
func (p *parser) limit(t token, lower bool) float64 {
	if t.kind != parameter {
		return t.value
	}
	content, ok := p.lookup(t.text)
	if !ok {
		p.complain(noParam(t.text))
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
	if !ok || math.IsInf(value, 0) && value != infinity {
		name := "upper"
		if lower {
			name = "lower"
		}
		p.complain(Error("SEARCH_PARSE_ARGS Bad " + name + " range: " + text))
	}
	return value
}

// count returns a whole number that isn't negative.
func (p *parser) count(t token) int {
	text := t.text
	if t.kind == parameter {
		content, ok := p.lookup(t.text)
		if !ok {
			p.complain(noParam(t.text))
			return 0
		}
		text = string(content)
	}
	value, err := strconv.ParseInt(text, 10, 64)
	if t.kind == parameter && (err != nil || value < 0) {
		p.complain(Error(fmt.Sprintf("SEARCH_NUMERIC_VALUE_INVALID Invalid numeric value (%s) for parameter `%s`",
			text, t.text)))
	}
	return int(value)
}
