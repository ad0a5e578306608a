// Package raftrewind lets a deposed leader keep its data. The leader of a Raft group executes writes before they
// commit, so it may be left with a tail of writes that the group has lost. Instead of reloading everything, it fetches
// the keys that they have touched, much as pg_rewind fetches the changed blocks of a PostgreSQL server.
//
//  1. The keys that the tail names are doubtful. All others are as the log says.
//  2. The node goes on applying the log, but skips each command that names a doubtful key. The other keys of that
//     command thereby become doubtful.
//  3. It asks the leader for the doubtful keys. The leader logs their values while it holds their locks, so the record
//     has a definite place among the writes to them. A key is right again once the node has applied that record.
//  4. It repeats step 3 for the keys that have become doubtful meanwhile, and for their relatives: the keys that
//     skipped commands have named together with them. The leader logs such a family in one record.
//
// Without families, a queue and the lists that its jobs move to would make each other doubtful in turn, for ever.
//
// Doubt applies to a name in all databases, so SELECT, MOVE and COPY need no rule. Neither do expiry, eviction and
// scripts, which are logged as plain commands. The commands of a transaction are skipped one by one, because no
// client sees the data until no key is doubtful; package raftgroup ensures that.
//
// This relies on a command's effect being confined to the keys that it names. Whatever might break that, or is too
// large, ends the rewind with an error, and the node reloads its data.
//
// FLUSHALL ends a rewind, as do changes of users, settings, scripts and indexes, any compaction rule, and the loss of
// the new leader. So does a key above 8 MiB, or doubtful keys above 64 MiB or about 200,000 in number. A family must
// fit in 8 MiB and 8,192 keys. During a rewind the node votes, but serves nothing.
//
// Rebuilding the keys from the node's own files was rejected: it would read them in full, and RENAME makes keys depend
// on others.
package raftrewind
