// Package metrics converts INFO output to the Prometheus text exposition format. It uses the names and labels of
// redis_exporter (https://github.com/oliver006/redis_exporter), so existing dashboards and alerts work unchanged.
//
//	INFO text ────> Set.Info ──┐
//	                           ├──> Set ──> Set.Text ──> GET /metrics
//	other values ─> Set.Add ───┘
//
// The package does not use the Prometheus client library. The format is one line per value, and the library would add 8
// MB to the binary and 4 MB to the memory of every server, scraped or not.
package metrics
