// Package watch implements the live queries of FT.WATCH, which notify a client when a document starts or stops matching
// a query. The technique is known as prospective search or percolation: each changed document is tested against the
// stored queries.
//
// A live query is called a watch. It goes through these steps:
//
//   - It is attached to its index, and from then on records the keys that change.
//   - An initial search finds the keys that already match, in the background if the index is large.
//   - The recorded changes are applied to that result, and the client is subscribed.
//   - Each later write tests its document against the query, under the key's lock, and sends a match or unmatch event
//     if the outcome has changed.
//
// Clients with the same query share a watch. The cron removes watches without subscribers. In a cluster, the node that
// serves the client merges the events of all masters (relay.go). memory.go limits the memory of the watches.
package watch
