package raftdir

import (
	"bufio"
	"io"
	"os"
	"strings"

	"vermilion/internal/base/fsys"
)

// TakeRescuePassword removes the file "rescue" and returns its first line. It returns "" if there is no such file, the
// line is not complete yet, or the file cannot be removed and would therefore count again.
func (d Dir) TakeRescuePassword() string {
	const maxSize = 4 << 10
	path := d.Join("rescue")
	if !fsys.IsRegular(d.FS, path) {
		return ""
	}
	f, err := d.FS.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return ""
	}
	line, err := bufio.NewReader(io.LimitReader(f, maxSize)).ReadString('\n')
	_ = f.Close() // the file is only read
	if err != nil || d.FS.Remove(path) != nil {
		return ""
	}
	return strings.TrimRight(line, "\r\n")
}
