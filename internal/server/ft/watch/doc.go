// Package watch implements the live queries of FT.WATCH, which notify a client when a document starts or stops matching
// a query. The technique is known as prospective search or percolation: each changed document is tested against the
// stored queries.
//
// A watch goes through these steps:
//
//  1. It is attached to its index, and from then on records the keys that change.
//  2. An initial search finds the keys that already match, in the background if the index is large.
//  3. The recorded changes are applied to that result, and the client is subscribed.
//  4. Each later write tests its document against the query, under the key's lock, and sends a match or unmatch event
//     if the outcome has changed.
//
// Clients with the same query share a watch. The cron removes watches without subscribers. In a cluster, a relay merges
// the events of all masters.
package watch
