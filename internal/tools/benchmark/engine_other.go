//go:build !linux

package benchmark

// newEngine returns the engine for the load.
func newEngine(l *load) (engine, error) { return newNetEngine(l), nil }
