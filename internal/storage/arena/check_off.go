//go:build !invariants

package arena

import "unsafe"

// checker does nothing unless the invariants build tag is set.
type checker struct{}

func (*checker) alloc(Ref, int)                    {}
func (*checker) resize(Ref, int)                   {}
func (*checker) live(Ref)                          {}
func (*checker) free(Ref, unsafe.Pointer)          {}
func (*checker) unpoison(Ref, unsafe.Pointer, int) {}
