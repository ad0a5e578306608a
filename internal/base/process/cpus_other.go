//go:build !linux

package process

import "errors"

// RunOn fails: only Linux has this.
func RunOn(list string) (cpus int, err error) {
	if _, err := parseCPUs(list); err != nil {
		return 0, err
	}
	return 0, errors.ErrUnsupported
}
