// Package scenarios holds what an operator does with a server, one folder a scene: real processes, real files, real
// sockets, and Debian's redis-cli in the operator's hands.
//
//	install   configure, start and stop a server
//	backup    dumps that go from one server to another
//	sentinel  a master that is killed, and the replica that takes its place
//	types     a session in redis-cli with every data type that has one
//	packages  a Debian machine that gets our package, in place of Debian's Redis, and gives it back
//
// Each scene but the last is played with our server and with the real one, and both must pass the same assertions: that
// is what shows that a scene is Redis's, and not ours alone. The scenes need Linux, for they look at processes through
// /proc.
package scenarios
