// Package propagate is the log of what commands change, in the order of the changes. The append-only file and the stream
// for replicas are both made of it.
package propagate
