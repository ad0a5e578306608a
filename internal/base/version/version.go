// Package version is the version that all programs say they have.
package version

// Vermilion is the project's own version number. INFO server reports it as vermilion_version.
const Vermilion = "0.1.0"

// Redis is the version of Redis as which the server, its tools and its files introduce themselves. Clients decide by it
// what they can use.
const Redis = "8.8.0"

// With "compatibility valkey" the server is this version of Valkey, which claims to be version ValkeyRedis of Redis
// where one is asked for.
const (
	Valkey      = "9.1.0"
	ValkeyRedis = "7.2.4"
)
