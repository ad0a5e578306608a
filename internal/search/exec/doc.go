// Package exec executes queries on an inverted index. Its results, including scores and their explanations, match those
// of RediSearch.
//
// [Search] is the main entry point, and [Begin] returns a search that can be suspended and resumed. [Matcher] tests
// single documents, [ProfileQuery] serves FT.PROFILE, and [Spellcheck] serves FT.SPELLCHECK.
//
// # Planning
//
// A search takes a snapshot of the index and translates the query into a tree of operators (plan.go, operators.go).
// Planning looks up terms, computes their IDF, expands prefix, wildcard and fuzzy terms (expand.go), and runs vector
// searches (plan_vector.go). Throughout the package, a parameter named segIdx is the index of a segment in the
// snapshot.
//
// # Matching and scoring
//
// The tree is evaluated one segment at a time. The operators first compute the matching documents as a bitset, so the
// total count is always exact. A top-k collector then ranks the matches (collector.go), in one of two ways:
//
//   - With the default BM25 scorer, it scores term at a time (bulk.go) and skips the documents that cannot enter the
//     top k, using a variant of Turtle and Flood's MaxScore (maxscore.go).
//   - Otherwise it builds a match tree for each document (match.go) and passes the tree to the scorer (scorer.go).
//
// # Limits
//
// A cost model estimates the time of each step in advance (cost.go). This lets a cheap search finish on the event loop
// while an expensive search moves to another goroutine. The same estimates drive the deadline checks (limits.go).
package exec
