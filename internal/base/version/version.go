// Package version holds the version numbers and build information that all programs report.
package version

import "fmt"

// Vermilion is the project's own version number. INFO server reports it as vermilion_version.
const Vermilion = "0.2.0"

// Field ends the --version line of the programs that Redis has too. Scripts take Redis's fields by their position, or
// take the first number that looks like a version, so ours comes after them. Redis's own line may have a second number
// as well, that of jemalloc.
const Field = "vermilion_version=" + Vermilion

// Redis is the Redis version that the server, its tools and its files report. Clients use it to detect features.
const Redis = "8.8.0"

// With the setting "compatibility valkey", the server reports Valkey as its Valkey version and ValkeyRedis as its Redis
// version.
const (
	Valkey      = "9.1.0"
	ValkeyRedis = "7.2.4"
)

// IsRedis812 reports whether a Redis version is 8.12 or later, in which some propagated commands have a new meaning.
// Its prereleases are numbered 8.11.
func IsRedis812(text string) bool {
	var major, minor int
	_, err := fmt.Sscanf(text, "%d.%d", &major, &minor)
	return err == nil && (major > 8 || (major == 8 && minor >= 11))
}
