// Package keymigration is MIGRATE.
//
// MIGRATE is the only command that waits for another server under the locks of its keys. Each of its waits has a
// time-out, so that two servers which move keys to each other, or one that does so to itself, get an error and go on.
// Sockets are kept for the next command to the same address for ten seconds.
package keymigration
