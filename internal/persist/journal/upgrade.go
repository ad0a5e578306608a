package journal

// This file has what a reader needs for the former versions of the format; see package formats.

// chainsChecksums reports whether the checksum of a frame continues that of the previous one.
func chainsChecksums(version int) bool { return version >= 2 }
