// Package docs gives programs the pages that they show parts of.
package docs

import _ "embed" // the pages

// Configuration is the page about redis.conf, which has a table row for each parameter.
//
//go:embed reference/configuration.md
var Configuration string
