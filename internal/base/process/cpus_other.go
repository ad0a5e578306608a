//go:build !linux

package process

import "errors"

// SetAffinity returns an error, because CPU affinity is supported only on Linux.
func SetAffinity(list string) (cpus int, err error) {
	if _, err := parseCPUs(list); err != nil {
		return 0, err
	}
	return 0, errors.ErrUnsupported
}
