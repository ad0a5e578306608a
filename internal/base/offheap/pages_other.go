//go:build !linux

package offheap

import "errors"

// mapPages fails, because only Linux can enlarge a mapping without copying it.
func mapPages([]byte, int) ([]byte, error) { return nil, errors.ErrUnsupported }

func releasePages([]byte) {}
func unmapPages([]byte)   {}
