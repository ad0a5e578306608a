// Package metrics turns what INFO says into Prometheus's text format, under the names and labels that redis_exporter
// (https://github.com/oliver006/redis_exporter) gives them, so that dashboards and alerts made for it work unchanged.
//
//	INFO text ──> Set.Info ──┐
//	                         ├──> Set ──> Set.Text ──> GET /metrics
//	what INFO lacks ─> Add ──┘
//
// The format is written here rather than by Prometheus's client library: it is a line per value, and the library would
// add 8 MB to the program and 4 MB to the memory of every server, even without a Prometheus that scrapes it.
package metrics
