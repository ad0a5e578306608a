package process

import "math"

var systemFiles = fileLimit{
	get: func() (uint64, error) { return math.MaxUint64, nil },
	set: func(uint64) error { return nil },
}
