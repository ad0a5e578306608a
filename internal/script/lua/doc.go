// Package lua runs programs of Lua 5.1. It knows the language and its library, and nothing of Redis.
//
//	source ── lexer ── compiler ── Proto ── Function ── Thread.execute
//	                   (one pass)  (code)   (+ globals   (registers on a stack,
//	                                         and upvalues) frames of functions)
//
// Programs see more of an interpreter than its language: the names and lines in errors, the order of next, what # gives
// for a table with holes, which steps a sort takes, how many calls may lie inside each other. All that is as in
// PUC-Rio's Lua 5.1, which Redis has. Therefore the compiler gives out registers in the same order (builder.go,
// expression.go), errors find names by following the code in the same way (errors.go), and tables grow by the same
// rules (table.go).
//
// What is different lies below that:
//
//   - A [Value] has 16 bytes, and numbers, booleans and parts of texts need no memory beside it.
//   - An [Instruction] has 64 bits. It holds what PUC-Rio's takes from two: comparisons know where to jump, and fields
//     know the hash of their name.
//   - A [Proto] never changes. Any number of states may run it at once.
//   - Memory is Go's. A [State] adds up what its code makes, and now and then counts what is still in reach
//     (memory.go); so code that takes too much fails, and does not end the process.
//   - All loops, calls and long functions of the library count their steps, and ask [State.Interrupt] after a fraction
//     of a millisecond whether the code may go on.
//
// An error is a panic with an [*Error], which ends at the next pcall, coroutine or [State.Call]. A function of Go, a
// [Native], gets its arguments in a [Call] and pushes its results.
package lua
