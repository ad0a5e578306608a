//go:build !linux || !amd64

package fsys

import (
	"errors"
	"os"
)

func mapShared(*os.File, int64) (Mapping, error) { return nil, errors.ErrUnsupported }
