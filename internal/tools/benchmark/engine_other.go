//go:build !linux

package benchmark

// newEngine returns the portable I/O engine, because the epoll engine requires Linux.
func newEngine(l *load) (engine, error) { return newNetEngine(l), nil }
