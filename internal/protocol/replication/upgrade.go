package replication

import "strings"

// Stored files and backups may hold notes and lineages in the spelling of version 1 of their format. This file turns
// them into the current spelling, and leaves any other text as it is.

// upgradeNote converts the capability of a note, which had no common prefix.
func upgradeNote(capability string) string {
	switch {
	case capability == "value-compression-yes":
		return notePrefix + string(CompressionNote) + ":yes"
	case capability == "value-compression-no":
		return notePrefix + string(CompressionNote) + ":no"
	case strings.HasPrefix(capability, "slots-imported:"):
		return notePrefix + capability
	}
	return capability
}

// upgradeLineage drops the time from "LastWrite,Time[/Gap],ID:End,ID:End...".
func upgradeLineage(text string) string {
	lastWrite, rest, _ := strings.Cut(text, ",")
	afterTime := strings.TrimLeft(rest, "0123456789")
	if afterTime != rest && (strings.HasPrefix(afterTime, ",") || strings.HasPrefix(afterTime, "/")) {
		return lastWrite + afterTime
	}
	return text
}
