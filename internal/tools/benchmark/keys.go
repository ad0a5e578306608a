package benchmark

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
)

// shape is the kind of probability distribution of random keys.
type shape uint8

const (
	uniform shape = iota
	zipf
	gaussian
)

const (
	defaultTheta = 0.99 // Zipf exponent; the usual value in key-value benchmarks
	defaultSigma = 0.1  // standard deviation, as a fraction of the key space
)

// distribution generates key numbers from 0 to space-1. The most frequent key is 0 for Zipf, and the middle key for the
// normal distribution.
type distribution struct {
	shape shape
	space uint64  // if 0, every key is 0
	param float64 // the exponent theta for Zipf, or the standard deviation sigma for the normal distribution

	// Constants for the Zipf generator of Gray et al. ("Quickly generating billion-record synthetic databases", 1994).
	zetaN, alpha, eta, zeta2 float64 // zeta2 is the combined weight of keys 0 and 1
}

// parseShape parses uniform, zipf, zipf:theta, gaussian or gaussian:sigma.
func parseShape(text string) (d distribution, err error) {
	name, param, given := strings.Cut(text, ":")
	switch name {
	case "uniform":
		d.shape = uniform
	case "zipf":
		d.shape, d.param = zipf, defaultTheta
	case "gaussian", "gauss":
		d.shape, d.param = gaussian, defaultSigma
	default:
		return d, fmt.Errorf("expected uniform, zipf[:THETA] or gaussian[:SIGMA]")
	}
	if !given {
		return d, nil
	}
	d.param, err = strconv.ParseFloat(param, 64)
	if err != nil || !(d.param > 0 && d.param < 1) || d.shape == uniform {
		return d, fmt.Errorf("the number after %s: must be between 0 and 1", name)
	}
	return d, nil
}

// withSpace returns a copy of d prepared for the given number of keys.
func (d distribution) withSpace(space uint64) distribution {
	d.space = space
	if d.shape == zipf && space > 0 {
		d.zetaN = zeta(space, d.param)
		d.zeta2 = 1 + math.Pow(0.5, d.param)
		d.alpha = 1 / (1 - d.param)
		d.eta = (1 - math.Pow(2/float64(space), 1-d.param)) / (1 - zeta(2, d.param)/d.zetaN)
	}
	return d
}

// zeta returns the sum of i^-theta for i from 1 to n. After the first 10,000 terms it uses an integral approximation,
// whose error is far below the sampling error.
func zeta(n uint64, theta float64) (sum float64) {
	const exact = 10_000
	for i := uint64(1); i <= min(n, exact); i++ {
		sum += math.Pow(float64(i), -theta)
	}
	if n > exact {
		p := 1 - theta
		sum += (math.Pow(float64(n)+0.5, p) - math.Pow(exact+0.5, p)) / p
	}
	return sum
}

// draw returns the next key.
func (d *distribution) draw(r *rand.Rand) uint64 {
	switch {
	case d.space == 0:
		return 0
	case d.shape == zipf:
		return d.drawZipf(r)
	case d.shape == gaussian:
		for {
			x := (0.5 + d.param*r.NormFloat64()) * float64(d.space)
			if x >= 0 && x < float64(d.space) {
				return uint64(x)
			}
		}
	}
	return r.Uint64N(d.space)
}

func (d *distribution) drawZipf(r *rand.Rand) uint64 {
	u := r.Float64()
	switch uz := u * d.zetaN; {
	case uz < 1 || d.space == 1:
		return 0
	case uz < d.zeta2 || d.space == 2:
		return 1
	}
	k := uint64(float64(d.space) * math.Pow(d.eta*u-d.eta+1, d.alpha))
	return min(k, d.space-1)
}

// putKey formats key as 12 zero-padded decimal digits into b[:12]. Any higher digits are dropped.
func putKey(b []byte, key uint64) {
	b = b[:12]
	for i := len(b) - 1; i >= 0; i-- {
		b[i] = byte('0' + key%10)
		key /= 10
	}
}
