// Package formats numbers the formats in which the programs store data, and says what each version has added.
//
// Stored data opens whole in every later release. To change a format, raise its version here, record the new number in
// what is stored, convert the former version in the file upgrade.go of the package that reads it, and add a fixture to
// test/compatibility. Each reader refuses a higher number than its own. The versions marked with * need not be
// recorded: data without a number has one of them.
//
// Two formats keep their numbers and histories next to their code: the files of the Raft log in package wal, and its
// entries in package raftgroup.
package formats

import (
	"fmt"
	"strconv"
)

// A Format is a way to store one kind of data.
type Format struct {
	name    string
	Version int // the one that is written
}

// Label names the version in a file that Redis also reads, at a place that Redis skips.
const Label = "vermilion-format"

var (
	// RDB is what Vermilion adds to Redis's RDB format. Its number is the auxiliary field Label.
	//
	//	1*  Auxiliary fields for search indexes, value-compression, maxmemory and the lineage.
	//	2*  The lineage has no time. Fields for import-mode and expiry streams, and none for maxmemory.
	RDB = Format{"RDB", 2}

	// AOF is what Vermilion adds to the commands of an append-only file. Backups and Raft logs have the same notes. Its
	// number is the annotation "#Label:N".
	//
	//	1*  The annotations LINEAGE and OFFSET. Notes for value-compression and imported slots.
	//	2*  The annotations have no time. Notes begin with "vermilion:", and there is one for import-mode.
	AOF = Format{"AOF", 2}

	// Nodes is what Vermilion adds to nodes.conf. Its number is the variable Label.
	//
	//	1*  The variables staleSlots, disownedSlots, imported, export and formerLineage.
	//	2*  One state per slot: vacatedSlots, contestedSlots and importedSlots replace disownedSlots and imported.
	Nodes = Format{"nodes.conf", 2}

	// Sentinel is the state in sentinel.conf. Its number is the comment "# Label N".
	//
	//	1*  Redis's directives, and the master's replication IDs in the file sentinel.conf.timelines.
	//	2*  Only the directives. The other file is not needed, and is left alone.
	Sentinel = Format{"sentinel.conf", 2}

	// CrashRecord is the file dump.rdb.replicas, which is only read. Its number is the member Version.
	//
	//	1*  A line with the replication ID and the number of replicas.
	//	2*  JSON, which also names the data files, and records a shutdown.
	CrashRecord = Format{"crash record", 2}

	// Journal is the files dump.rdb.journal.N, which package journal describes. Its number is in their first frame.
	//
	//	1   The commands of an AOF, with the annotations CRC and JOURNAL.
	//	2   Checksums that continue one another, unfinished frames, the ring, and a replica's annotation POSITION.
	Journal = Format{"journal", 2}

	// State is the file dump.rdb.state, which package datadir describes. Its number is the first field.
	//
	//	1   The RDB file, the AOF, their order, and the start of the journal.
	//	2   The journal's own base.
	//	3   What the crash record held, foreign RDB files, and the last part of the journal.
	State = Format{"state", 3}

	// Segments is the contents of a search index in an RDB file, which package segment describes. Its number starts
	// their signature, and must also be raised if a document would get other terms or positions. Segments of any other
	// version are rebuilt from the keys, so none is converted or refused.
	//
	//	1   Posting lists.
	//	2   Packed numbers, keys without their common prefix, and the best documents of long lists.
	//	3   Doc values.
	//	4   Words end at line breaks, and at white space and punctuation beyond ASCII. Tags are indexed whole.
	Segments = Format{"search segments", 4}

	// Backup is a repository or a spool of redis-backup. Its number is the directory "vN" of the objects.
	//
	//	0   Also in "v1". Names have a hash of the source, and slot maps are objects of their own.
	//	1   Names have the offset of the last write, and ends name their successor. Segments have slot samples and
	//	    tails. The repository has a configuration.
	Backup = Format{"backup", 1}

	// Checkpoint is the progress that redis-migrate records in its target. Its number is the first word, "vN".
	//
	//	1*  A flag says that the expiration times in the target are extended.
	//	2*  Expiration times are true, and the same flag says that the target is in import-mode.
	Checkpoint = Format{"checkpoint", 2}
)

// Check returns an error unless this program can read the version whose decimal number is stored.
func (f Format) Check(stored string) error {
	version, err := strconv.ParseUint(stored, 10, 31)
	if err != nil {
		return fmt.Errorf("%.20q is not a version of the %s format", stored, f.name)
	}
	if int(version) > f.Version {
		return fmt.Errorf("written by a newer Vermilion, in version %d of its %s format; this program reads up to "+
			"version %d", version, f.name, f.Version)
	}
	return nil
}
