// Package race reports whether the program was built with the race detector. Callers need to know because the detector
// does not see memory accesses in assembly, and because it slows Go code down tenfold.
package race
