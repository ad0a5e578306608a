package aof

import (
	"errors"
	"io"
	"os"

	"vermilion/internal/base/fsys"
)

// originSuffix follows appendfilename in the name of the file that says from which backup the AOF was created. It lies
// next to the manifest, so that it moves with the AOF.
const originSuffix = ".preloaded"

func (s *Set) originPath() string { return s.path(s.FileName + originSuffix) }

// SetOrigin records the backup from which the AOF has been created. An empty name removes that record.
func (s *Set) SetOrigin(backup string) error {
	if backup == "" {
		_ = s.FS.Remove(s.originPath()) // usually there is none
		return nil
	}
	f, err := s.FS.OpenFile(s.originPath(), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, fsys.DataFileMode)
	if err != nil {
		return err
	}
	_, err = io.WriteString(f, backup)
	return errors.Join(err, f.Sync(), f.Close(), s.FS.SyncDir(s.dir()))
}

// Origin returns the backup of SetOrigin, or "".
func (s *Set) Origin() string {
	backup, _ := fsys.ReadFile(s.FS, s.originPath()) // usually there is none
	return string(backup)
}
