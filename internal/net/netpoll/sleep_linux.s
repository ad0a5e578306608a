// This empty file lets sleep_linux.go declare a function without a body, for go:linkname.
