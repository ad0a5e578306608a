//go:build !amd64 && !arm64

package hnsw

// supported are the sets of kernels that this processor can run beside the portable one.
func supported() []kernelSet { return nil }
