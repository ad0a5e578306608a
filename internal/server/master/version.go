package master

import (
	"errors"
	"strconv"
	"strings"

	"vermilion/internal/config"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/replication"
)

// What replicas tell of the files that they can read. Redis's do not say a version, but those of 8.0 and later have a
// capability that older ones lack. Valkey's say theirs, from 8.1 on.
const (
	capaVersion    = "rdb-" // and the newest version of the format: this server's own replicas
	versionChannel = 12     // what Redis 8.0 reads
)

// noteCapability takes note of what a replica can do.
func (r *Replica) noteCapability(capa string) {
	capa = strings.ToLower(capa)
	switch {
	case capa == "eof":
		r.eof = true
	case capa == "psync2":
		r.psync2 = true
	case capa == replication.CapaRedis:
		r.reads = max(r.reads, versionChannel)
		if cfg := r.all.Cfg; cfg.Compatibility == config.RedisCompatible && cfg.ReplRdbChannel && cfg.ReplDisklessSync {
			r.apart = replication.ApartRedis
		}
	case capa == replication.CapaValkey:
		r.noteDualChannel()
	case strings.HasPrefix(capa, capaVersion):
		if n, err := strconv.Atoi(capa[len(capaVersion):]); err == nil {
			r.reads, r.kin = max(r.reads, n), true
		}
	}
}

// noteDualChannel takes note that a replica can take its snapshot over a second connection as Valkey's do.
func (r *Replica) noteDualChannel() {
	switch cfg := r.all.Cfg; {
	case !cfg.DualChannelReplicationEnabled || r.apart != replication.NotApart:
	case cfg.ReplDisklessSync:
		r.apart = replication.ApartValkey
	default:
		r.all.Log.Noticef("Dual channel capability ignored: repl-diskless-sync disabled")
	}
}

// noteValkey takes note of the version of a replica that is a Valkey. It says false if the text is no version.
func (r *Replica) noteValkey(version string) bool {
	parts := strings.Split(version, ".")
	if len(parts) != 3 {
		return false
	}
	for _, part := range parts {
		if n, err := strconv.Atoi(part); err != nil || n < 0 || n > 255 {
			return false
		}
	}
	major, _ := strconv.Atoi(parts[0])
	r.slotOrders = major >= 8
	if r.reads == 0 {
		r.reads = 11
		if major >= 9 {
			r.reads = rdb.VersionValkey
		}
	}
	return true
}

// format is the version of the RDB format in which a replica gets its snapshot: rdb-version, which is 0 for auto, or an
// older one that it can read. One that does not tell what it reads gets the oldest. If that can't hold the data, the
// next replica gets the version that the data need: one that can read it is newer than was known.
func (r *Replica) format() int {
	own := r.all.Cfg.RdbVersion
	switch {
	case r.old && !r.channel || !r.eof:
		return own // it gets the file that is this server's own
	case r.reads == rdb.VersionValkey || own == rdb.VersionValkey && r.reads > own:
		return r.reads
	case own == 0 && r.reads >= rdb.Version:
		return own
	case own == rdb.VersionValkey || own == 0:
		own = rdb.Version
	}
	return min(own, max(r.reads, r.all.needs, rdb.VersionMin))
}

// snapshotKind is what replicas have in common that get the same snapshot.
type snapshotKind struct {
	version          int
	apart            bool // it comes over a connection of its own
	plain, unchecked bool // see replicaWishes
}

// wants is the kind of snapshot that a replica gets.
func (r *Replica) wants() snapshotKind {
	return snapshotKind{r.format(), r.channel, r.plain, r.unchecked}
}

// noteRefused remembers which version of the format the data need, if that is why a snapshot has failed.
func (a *Replicas) noteRefused(err error) {
	a.needs = 0
	var refused *snapshot.VersionError
	if errors.As(err, &refused) {
		a.needs = refused.Needs
		a.Log.Warningf("%v", err)
	}
}
