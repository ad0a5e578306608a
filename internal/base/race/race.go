// Package race reports whether the program was built with the race detector. The detector does not see memory accesses
// in assembly, and slows other code down tenfold.
package race
