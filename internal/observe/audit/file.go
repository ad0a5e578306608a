package audit

import (
	"bytes"
	"errors"
	"os"

	"vermilion/internal/base/fsys"
)

// appendToFile appends lines to the file at path, which it creates if necessary. It returns the number of bytes that
// are in the file. If the disk fills up in the middle of a line, it removes that part if it can, so that the file has
// only complete lines even if it is rotated before the next write.
func appendToFile(files fsys.FS, path string, lines []byte) (n int, err error) {
	f, err := files.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, fsys.DataFileMode)
	if err != nil {
		return 0, err
	}
	n, err = f.Write(lines)
	if err != nil {
		complete := bytes.LastIndexByte(lines[:n], '\n') + 1
		if complete < n && shorten(f, n-complete) == nil {
			n = complete
		}
	}
	return n, errors.Join(err, f.Close())
}

// shorten removes the last n bytes of a file.
func shorten(f fsys.File, n int) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return f.Truncate(info.Size() - int64(n))
}
