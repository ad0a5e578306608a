// Package ft implements the FT.* commands of RediSearch: full-text search, vector search, hybrid search and aggregation
// over hashes and JSON documents.
//
// This package contains the command handlers, which parse arguments, run queries and write replies. [New] connects them
// to the packages that do the rest:
//
//   - registry holds the indexes and keeps them consistent with the keyspace.
//   - document reads keys as documents.
//   - coordinator keeps the index definitions identical across a cluster.
//   - watch implements the live queries of FT.WATCH.
//
// # Query execution
//
// A query is parsed on the event loop, which holds the gate in shared mode. The query then searches a snapshot of the
// index without locking any keys. Small queries run on the event loop, and others on a background thread (dispatch.go).
// Where possible, the fields in a reply come from the snapshot's doc values. A key is locked only if the reply needs a
// field without doc values. FT.SEARCH uses optimistic concurrency: if a hit has changed by the time its key is read,
// the search is repeated.
//
// A search runs on its client's event loop for about 1 ms, or 40 µs if others are waiting, and then on a background
// thread of lower priority. Other queries start there if the index has over 1000 documents.
//
// FT.SEARCH reads 100 keys atomically, or one with HIGHLIGHT or SUMMARIZE. Its third attempt locks all keys if it needs
// at most 5 ms and no highlighting. In FT.AGGREGATE and FT.HYBRID, rows that replace deleted ones within a LIMIT can
// come from a newer snapshot.
//
// # Clusters
//
// Each master indexes its own keys. The node that receives a query is the coordinator of that query. It uses package
// scatter to collect partial results from all masters, and merges them (cluster.go). The code that writes and merges
// partial results needs each command's parsed query and reply writers, so it is in this package, in the files
// cluster_*.go.
//
// A node opens up to 32 connections per master for queries (16 per index) and 4 for definitions, and further commands
// wait. They count toward cluster_connections. Ties are ordered by the masters' lowest slots.
//
// A master repeats a search if keys leave meanwhile, and MIGRATE waits for that. During a migration, the slot of each
// match is computed. A document can be miscounted only if MIGRATE moves keys back from an importing node, or if a slot
// moves key by key there, back and there again during one query.
//
// # Limits that only extreme values reach
//
// A field's WEIGHT is limited to ±(2^32-1), and its EPSILON to the largest FLOAT32. A larger one in a definition from
// Redis is reduced, and that is logged. Other integers in a schema, and SLOP, are limited to 2^31-1, and KNN to 2^58.
// For EF_RUNTIME, WINDOW and timeouts, values above 2^31-1 act as that.
//
// # Rare cases in queries
//
//   - A fuzzy stop word such as %with% is left out only if the query requires other words.
//   - A synonym does not match its parts as a phrase if one is a stop word, or if the index has NOOFFSETS.
//   - FT.PROFILE only warns of timeouts and of limits on expansions.
//   - Without WITHCOUNT, the total of FT.AGGREGATE in RESP2 stops at the first row, unless the command loads fields,
//     has no GROUPBY, and search-workers is not 0. It then covers all results that were read for the reply.
//   - total_results of FT.HYBRID counts all rows that pass the filters.
//
// # Rare differences from RediSearch
//
// docs/reference/differences.md has the others.
//
//   - SCORE 0.5abc is an error. (Redis: ignores the letters.)
//   - FT.DROP ... KEEPDOCS keeps the documents of a TEMPORARY index. (Redis: deletes them.)
//   - An FT.SYNUPDATE beyond a million terms adds none. (Redis: adds some.)
//   - LANGUAGE tagalog removes only the most common affixes, because Snowball 2.2 has no such stemmer. (Redis: uses a
//     Snowball stemmer.)
//   - NaN in a GEO field is an indexing failure. (Redis: indexes a meaningless position.)
//   - FT.SUGADD ... INCR fails if the score would become NaN. (Redis: stores it.)
//   - In a SPHERICAL polygon, a latitude beyond 90 degrees lies past the pole, so other polygons are valid. (Redis:
//     accepts some that intersect themselves.)
//   - More than 32 TEXT fields need no MAXTEXTFIELDS. (Redis: returns an error.)
//   - A document that RENAME overwrites with another type leaves the index. (Redis: it is still found.)
//   - An invalid query is always an error, even if its execution, or that of its vector search, would be skipped.
//     (Redis: may return an empty result, or SEARCH_OOM.)
//   - Prefix, infix and suffix queries match letters above U+FFFF. (Redis: matches nothing.)
//   - *word* works across fields with and without WITHSUFFIXTRIE. (Redis: returns an error.)
//   - SORTBY takes more than 8 fields. (Redis: returns an error.)
//   - SLOP and INORDER use document order for a path such as $..name. (Redis: returns an error.)
//   - The query * ignores an INFIELDS that names no field. (Redis: with INKEYS or FILTER, matches nothing.)
//   - If a document lacks the path, RETURN path AS name with SORTBY name returns the value that it was sorted by.
//     (Redis: returns no value.)
//   - In dialect 3, RETURN of an empty array gives [[]], and GROUPBY of null gives [null]. (Redis: treats them as
//     missing.)
//   - In dialects 1 and 2, a JSON array of numbers is sorted by its first. (Redis: sorts by the text.)
//   - The undocumented LOAD of FT.SEARCH is an error. (Redis: accepts it.)
//   - With search-on-timeout return, a cursor has no timeout, because it could not resume. (Redis: returns fewer rows,
//     and resumes.)
//   - An expression that fails in a later row fails the command. (Redis: may return the earlier rows.)
//   - COUNT_DISTINCTISH has another hash function, and a standard error of 6.5%. (Redis: is many times too low for
//     similar values.)
//   - In FIRST_VALUE ... BY, rows without the property come last. (Redis: depends on the order of the rows.)
//   - FT.HYBRID accepts repeated steps, and a YIELD_SCORE_AS outside the argument count of COMBINE. (Redis: returns an
//     error.)
//   - The total never counts rows that FILTER rejects. (Redis: counts some in RESP2.)
//   - CONFIG SET accepts every value that FT.CONFIG SET does. (Redis: refuses changes of search-gc-scan-size, and 0 for
//     search-timeout or search-fork-gc-clean-threshold.)
//   - INFO search always has all sections. (Redis: omits most without an index.)
//   - search_total_indexing_ops_text_fields counts terms that are new to a segment. (Redis: counts those new to the
//     index.)
//   - number_of_uses excludes FT.INFO, and hash_indexing_failures excludes JSON.DEL of a document. (Redis: counts
//     both.)
//   - FT.ALTER builds a new index, so max_doc_id, num_terms and num_records start again. (Redis: they continue.)
//   - _FT.DEBUG only dumps an index and collects its garbage. (Redis: has many more subcommands.)
//   - FT.PROFILE shows Vermilion's operators and stages, with exact counts. Number of reading operations is the number
//     of documents that an operator matches on its own. (Redis: shows the module's iterators, stages and lock times.)
//   - Statistics of threads, blocks, term offsets and garbage collection are 0. (Redis: describes the module's
//     structures.)
//   - COMMAND DOCS has our own text. (Redis: has the module's text and versions.)
package ft
