//go:build !amd64 && !arm64

package hnsw

// supported returns nil, because this architecture has no assembly kernels.
func supported() []kernelSet { return nil }
