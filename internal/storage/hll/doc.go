// Package hll implements HyperLogLog cardinality estimation (Flajolet et al., 2007) in the exact string format of
// Redis's hyperloglog.c. A sketch needs at most 12 KiB and has a standard error of 0.81%.
//
// The hash of an element selects one of 16384 registers and a rank, which is the number of trailing zeros in the
// remaining bits plus one. Each register stores the highest rank seen. Rank r has probability 2^-r, so high ranks
// indicate many distinct elements.
//
//	"HYLL"  encoding  0 0 0  cached estimate   registers
//	  4        1       3     8, little endian
//
//	dense    16384 registers of 6 bits, packed starting at the low bits of each byte
//	sparse   run-length encoded registers:
//	         00llllll            l+1 registers are 0
//	         01llllll llllllll   l+1 registers are 0
//	         1vvvvvll            l+1 registers are v+1, at most 32
//
// The top bit of the cached estimate marks it as stale. A sparse sketch is permanently converted to dense when it would
// exceed hll-sparse-max-bytes or needs a rank above 32.
//
// Like Redis, the package uses the estimator from Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog
// sketches" (2017), so the counts are identical.
//
// Clients can store arbitrary strings as sketches. [Check] validates only the header, as Redis does. Functions that
// read all runs return [ErrCorrupt] unless the runs cover exactly all registers. Adding an element reads the runs only
// up to its register.
package hll
