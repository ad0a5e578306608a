package replication

// ClosedToWrites is what the cutover of a migration adds to min-replicas-to-write, to close its source.
const ClosedToWrites = 1_000_000
