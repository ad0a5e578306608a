package aggregate

import "time"

// Stage is an operator of a plan, as FT.PROFILE shows it.
type Stage struct {
	Name     string
	Rows     int           // that it has returned
	Duration time.Duration // without the operators before it
}

// meter is an operator that is watched.
type meter struct {
	operator
	name string
	rows int
	took time.Duration // with the operators before it
}

func (m *meter) next() (*row, error) {
	began := time.Now()
	r, err := m.operator.next()
	m.took += time.Since(began)
	if r != nil {
		m.rows++
	}
	return r, err
}

// Stages returns what the operators have done so far, if the steps are Watched: the one that makes rows of documents
// comes first.
func (p *Plan) Stages() (all []Stage) {
	before := time.Duration(0)
	for _, m := range p.meters {
		if _, ok := m.operator.(*counter); ok {
			m.rows = 1 // the number
		}
		all = append(all, Stage{m.name, m.rows, m.took - before})
		before = m.took
	}
	return all
}
