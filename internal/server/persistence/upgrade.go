package persistence

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"strconv"

	"vermilion/internal/base/formats"
)

// This file reads all versions of the crash record and of the annotations in an AOF; see package formats.

// decodeCrashRecord reads the file at p.crash.path.
func (p *Persistence) decodeCrashRecord(file io.Reader) (r crashRecord, err error) {
	text, err := io.ReadAll(io.LimitReader(file, crashRecordSize))
	if err != nil {
		return r, err
	}
	if _, err := fmt.Sscanf(string(text), "replid %s replicas %d", &r.ServedID, &r.Replicas); err == nil {
		// Version 1 names no files, and its server took every start for one after a crash. That loses nothing: a master
		// yields only to later writes, and then keeps a copy of what it has loaded.
		r.RDB = p.identify(filepath.Join(p.cfg.Dir(), p.cfg.Dbfilename))
		r.NextRDB = r.RDB
		r.HasAOF = true
		r.Born = p.engine.FS.BirthTime(p.crash.path)
		return r, nil
	}
	err = json.Unmarshal(text, &r)
	if versionErr := formats.CrashRecord.Check(strconv.Itoa(r.Version)); versionErr != nil {
		return r, versionErr
	}
	return r, err
}

// An annotationUpgrader passes the annotations of an AOF to next, in their current spelling.
type annotationUpgrader struct {
	next func(line []byte)
	err  error // set if the commands that follow have a newer format
}

func (u *annotationUpgrader) annotation(line []byte) {
	if version, ok := bytes.CutPrefix(line, []byte("#"+formats.Label+":")); ok && u.err == nil {
		u.err = formats.AOF.Check(string(bytes.TrimSpace(version)))
	}
	if bytes.HasPrefix(line, []byte("#OFFSET:")) {
		line, _, _ = bytes.Cut(line, []byte(",")) // in version 1, a time follows
	}
	u.next(line)
}
