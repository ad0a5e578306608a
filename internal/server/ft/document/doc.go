// Package document reads hashes and JSON keys as the documents of a search index.
//
// For indexing, a [Reader] extracts the fields of a schema into a [Buffer], by hash field name or by JSONPath. For
// replies, a [View] formats the fields of one document as RediSearch does, reading either the key or the doc values
// stored in the index. A [Viewer] takes the locks that a query needs to read keys, on an event loop or in the
// background.
package document
