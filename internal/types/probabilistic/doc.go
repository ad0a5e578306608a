// Package probabilistic has data structures that answer from little memory what is likely: how often an item was counted.
//
// A value is one block of bytes; see package object. Hash functions and layout are those of Redis's module, so that
// values can be exchanged with it.
package probabilistic
