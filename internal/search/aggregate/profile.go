package aggregate

import "time"

// Stage holds the FT.PROFILE statistics of one operator.
type Stage struct {
	Name     string
	Rows     int           // number of rows returned
	Duration time.Duration // excludes the time spent in earlier operators
}

// meter wraps an operator to measure its row count and running time.
type meter struct {
	operator
	name    string
	rows    int
	elapsed time.Duration // includes the time spent in earlier operators
}

func (m *meter) next() (*row, error) {
	start := time.Now()
	r, err := m.operator.next()
	m.elapsed += time.Since(start)
	if r != nil {
		m.rows++
	}
	return r, err
}

// Stages returns the statistics of each operator so far, in pipeline order. It requires Steps.Profile.
func (p *Plan) Stages() (all []Stage) {
	upstream := time.Duration(0)
	for _, m := range p.meters {
		if _, ok := m.operator.(*counter); ok {
			m.rows = 1 // the operator for LIMIT 0 0 returns no rows, but its count is reported as one row
		}
		all = append(all, Stage{m.name, m.rows, m.elapsed - upstream})
		upstream = m.elapsed
	}
	return all
}
