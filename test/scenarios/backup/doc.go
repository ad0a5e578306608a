// Package backup is the scene of a dump that is made on one server and comes up on another: the real server and ours,
// in all four directions, with every way of making the dump that an operator has. Sixteen keys of every type and
// encoding are compared value by value.
package backup
