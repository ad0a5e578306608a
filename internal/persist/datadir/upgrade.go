package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"strconv"

	"vermilion/internal/base/formats"
	"vermilion/internal/base/fsys"
)

// This file converts versions 1 and 2 of the record, and the file that it has taken over; see package formats.

func (d *Dir) crashRecordPath() string { return d.RDB + ".replicas" }

// upgrade completes d.record with what an earlier version has left.
func (d *Dir) upgrade(l listing) {
	r := &d.record
	if r.Version >= 3 {
		return
	}
	if r.Version != 0 {
		r.ModTime, r.LastPart = l.record.ModTime, math.MaxInt64
		if r.Born == 0 || r.Born != l.record.Born { // it may be a copy, in which no time counts
			r.Born, r.ModTime = -1, 0
		}
	}
	if err := d.readCrashRecord(l); err != nil && !errors.Is(err, fs.ErrNotExist) {
		d.warnf("Ignoring %s, so a crash of this master goes unnoticed: %v", d.crashRecordPath(), err)
	}
}

// readCrashRecord adds the replicas of a master to d.record.
func (d *Dir) readCrashRecord(l listing) error {
	type sizeAndTime struct{ Size, ModTime int64 }
	var old struct {
		Version         int
		Replicas, Born  int64
		ServedID        string
		Stopped, HasAOF bool
		RDB, NextRDB    sizeAndTime
	}
	own, rdb := stat(d.FS, d.crashRecordPath()), sizeAndTime{l.rdb.Size, l.rdb.ModTime}
	text, err := fsys.ReadFile(d.FS, d.crashRecordPath())
	if err != nil {
		return err
	}
	if _, err := fmt.Sscanf(string(text), "replid %s replicas %d", &old.ServedID, &old.Replicas); err == nil {
		// Version 1 names no files, and its server took every start for one after a crash. That loses nothing: a master
		// yields only to later writes, and then keeps a copy of what it has loaded.
		old.RDB, old.HasAOF, old.Born = rdb, true, own.Born
	} else if err := json.Unmarshal(text, &old); err != nil {
		return err
	}
	if err := formats.CrashRecord.Check(strconv.Itoa(old.Version)); err != nil {
		return err
	}
	r := &d.record
	if r.Version == 0 { // the files count as the server's own, and appendonly decides between them
		r.Version, r.Born, r.ModTime = 1, l.record.Born, l.record.ModTime
		r.setRDB(entry{File: l.rdb.identity})
		if old.HasAOF && l.aof.exists {
			r.AOF = aofFiles{l.aof.first.identity, l.aof.size}
		}
		if old.Born != own.Born || (!old.HasAOF && rdb != old.RDB && rdb != old.NextRDB) {
			r.Born = -1 // as in a copy, which makes the start a restore
		}
	}
	r.Replicas, r.Stopped = old.Replicas, old.Stopped
	copy(r.ServedID[:], old.ServedID)
	return nil
}

// lacksWatch reports whether the record comes from a server that did not record foreign RDB files.
func (r *record) lacksWatch() bool { return r.Version < 3 }

// removeConverted removes the file that upgrade has read, once the record has its content. Usually there is none.
func (d *Dir) removeConverted() { _ = d.FS.Remove(d.crashRecordPath()) }
