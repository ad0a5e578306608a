// Package rdbimport reads the index definitions and dictionaries that the RediSearch module saves as module aux data in
// RDB files. It converts them to the FT.* commands that recreate them. RediSearch does not save index contents, so the
// indexes are rebuilt from the keys.
//
// The layouts follow src/spec.c and src/dictionary.c of RediSearch.
package rdbimport
