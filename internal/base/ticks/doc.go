// Package ticks reads the CPU's constant-rate cycle counter.
//
// Reading the system clock costs 40 to 60 ns, a tenth of a small command, while reading the counter costs about 8 ns.
// The counter is suitable only for short intervals, and the caller must calibrate its rate against the system clock. On
// amd64 it is the time stamp counter (TSC), which is trusted only if Linux uses it as its clock source. On arm64 it is
// the generic timer.
package ticks
