package hll

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
)

// SelfTest implements PFSELFTEST. It checks register access and the estimates of both encodings, in well under a
// second.
func SelfTest() error {
	if err := testRegisters(); err != nil {
		return err
	}
	return testEstimates()
}

// testRegisters writes registers at random and compares all of them with an array.
func testRegisters() error {
	r := rand.New(rand.NewPCG(1, 2))
	b, _ := ToDense(New())
	var want Set
	for range 20 * registers {
		i, v := r.IntN(registers), uint8(r.UintN(64))
		setRegister(b, i, v)
		want[i] = v
	}
	for i, v := range want {
		if got := register(b, i); got != v {
			return fmt.Errorf("register %d should be %d but is %d", i, v, got)
		}
	}
	return nil
}

// testEstimates adds the same elements to a dense sketch and to an initially sparse one, and checks their estimates.
func testEstimates() error {
	const (
		maxElements   = 1_000_000
		sparseMax     = 3000
		standardError = 1.04 / 128 // standard error: 1.04 / sqrt(registers)
	)
	s := New()
	d, _ := ToDense(s)
	for n, check := uint64(1), uint64(1); n <= maxElements; n++ {
		var element [8]byte
		binary.LittleEndian.PutUint64(element[:], n)
		for _, b := range []*[]byte{&s, &d} {
			var err error
			if *b, _, err = Add(*b, element[:], sparseMax); err != nil {
				return err
			}
		}
		if n != check {
			continue
		}
		check *= 10
		a, errS := Count(s)
		b, errD := Count(d)
		if errS != nil || errD != nil || a != b {
			return fmt.Errorf("after %d elements the sparse value counts %d and the dense one %d", n, a, b)
		}
		if off := math.Abs(float64(a) - float64(n)); off > math.Ceil(6*standardError*float64(n)) {
			return fmt.Errorf("after %d elements the estimate is %d", n, a)
		}
	}
	return nil
}
