package rdb

import "math/bits"

// LZF takes longest on data that it cannot compress, such as random tokens, images or values that the client has
// compressed. A Writer with SkipIncompressible therefore keeps an account for each size class of strings, in which it
// pays for every attempt and is credited with what the attempt has saved. While the account is empty, only a sample of
// the strings is tried.
//
// Sizes are a cheap way to tell kinds of strings apart. If a class mixes kinds, all of its strings are tried as long as
// they shrink by minGain on average.
const (
	minGain       = 0.02 // the fraction of its size that compressing a string must save to pay for the attempt
	sampleEvery   = 32   // one in this many strings is tried without credit
	initialCredit = 32   // in attempts
	// maxCredit, in attempts, outlasts a run of incompressible strings among compressible ones, and limits the time
	// that is lost when the data changes for good.
	maxCredit = 1024
)

// lzfCredit holds the number of attempts that each size class has earned, in addition to initialCredit. A nil
// *lzfCredit allows every attempt.
type lzfCredit [65]float32

func (c *lzfCredit) of(size int64) *float32 { return &c[bits.Len64(uint64(size))] }

// take reports whether a string of the given size should be tried, and if so pays for the attempt.
func (c *lzfCredit) take(size int64) bool {
	if c == nil {
		return true
	}
	credit := c.of(size)
	if *credit+initialCredit < 1 {
		*credit += 1.0 / (sampleEvery - 1)
		return false
	}
	*credit--
	return true
}

// earn records that a string for which take has returned true has shrunk by the fraction gain.
func (c *lzfCredit) earn(size int64, gain float32) {
	if c == nil {
		return
	}
	credit := c.of(size)
	*credit = min(*credit+gain/minGain, maxCredit)
}
