package config

import (
	"fmt"
	"strconv"

	"vermilion/internal/base/num"
)

// Limits on the settings of Bloom and cuckoo filters. They apply to the parameters and to the options of commands.
const (
	MaxBloomErrorRate   = 0.25 // a higher rate is silently lowered to this one
	MaxFilterCapacity   = 1 << 30
	MaxFilterExpansion  = 1 << 15
	MaxCuckooBucketSize = 255
	MaxCuckooIterations = 1<<16 - 1
)

func (c *Config) filterParams() []*Param {
	const errorRateName = "bf-error-rate"
	errorRate := &errorRateValue{name: errorRateName, field: &c.BfErrorRate, def: 0.01}
	return []*Param{
		{Name: errorRateName, Kind: Text, Flags: Module | Group, val: errorRate},
		filterInteger("bf-initial-size", &c.BfInitialSize, 1, MaxFilterCapacity, 100),
		filterInteger("bf-expansion-factor", &c.BfExpansionFactor, 0, MaxFilterExpansion, 2),
		filterInteger("cf-bucket-size", &c.CfBucketSize, 1, MaxCuckooBucketSize, 2),
		filterInteger("cf-initial-size", &c.CfInitialSize, 4, MaxFilterCapacity, 1024),
		filterInteger("cf-max-iterations", &c.CfMaxIterations, 1, MaxCuckooIterations, 20),
		filterInteger("cf-expansion-factor", &c.CfExpansionFactor, 0, MaxFilterExpansion, 1),
		filterInteger("cf-max-expansions", &c.CfMaxExpansions, 1, 1<<16, 32),
	}
}

// checkCuckooDefaults refuses defaults with which no cuckoo filter could be created.
func (c *Config) checkCuckooDefaults() error {
	if c.CfInitialSize < 2*c.CfBucketSize {
		return Refusal("`cf-initial-size` must be at least twice `cf-bucket-size`")
	}
	return nil
}

// filterInteger declares an integer parameter whose errors are worded as in RedisBloom.
func filterInteger(name string, field *int64, lo, hi, def int64) *Param {
	p := integer(name, Module|Group, field, lo, hi, def)
	v := p.val.(*numberValue)
	v.errSyntax = invalidFilterValue(name)
	v.errBounds = reason(fmt.Sprintf("Value for `%s` must be in the range [%d, %d]", name, lo, hi))
	return p
}

func invalidFilterValue(name string) error { return reason("Invalid value for `" + name + "`") }

// errorRateValue implements a parameter that is the error rate of a Bloom filter.
type errorRateValue struct {
	name  string
	field *float64
	def   float64
}

func (v *errorRateValue) set(args []string) (changed bool, err error) {
	rate, ok := num.ParseFloat([]byte(args[0]))
	if !ok {
		return false, invalidFilterValue(v.name)
	}
	if !(rate > 0 && rate < 1) {
		return false, reason("Value for `" + v.name + "` must be in the range (0.000000, 1.000000)")
	}
	old := *v.field
	*v.field = min(rate, MaxBloomErrorRate)
	return *v.field != old, nil
}

func (v *errorRateValue) get() string            { return strconv.FormatFloat(*v.field, 'f', -1, 64) }
func (v *errorRateValue) reset()                 { *v.field = v.def }
func (v *errorRateValue) snapshot() func() error { return snapshotField(v.field) }

func (v *errorRateValue) rewrite(w *Rewriter, name string) {
	w.Line(name, name+" "+v.get(), *v.field != v.def)
}
