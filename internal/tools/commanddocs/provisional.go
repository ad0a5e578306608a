package main

import (
	"slices"
	"strings"

	"vermilion/internal/cmdtable"
)

// This file decides what is exempt from the compatibility promise: what is listed here, and whatever follows a release
// that the tests do not run, according to availability.go and the history in the command table.

// unsettledCommands are commands of Vermilion's own whose design may still change.
var unsettledCommands = []string{"FT.WATCH", "FT.UNWATCH"}

// unsettledParts names the provisional parts of commands that the history in the command table does not have.
var unsettledParts = map[string]string{
	"ACL SETUSER": "The rules for roles, as in Valkey 9.2",
	"CLUSTER FAILOVER": "Option [`IFBEST`](../../operations/cluster.md#manual-failover-and-maintenance), " +
		"after `FORCE` or `TAKEOVER`",
	"HOTKEYS GET": "The reply with `hotkeys-top-k`, as in Valkey 9.2",
	"SLOWLOG GET": "The further fields with `off-cpu-tracking`, as in Redis 8.12",
}

const provisionalLabel = "[Provisional](../compatibility.md#provisional-features)"

// isProvisional reports whether the whole command is provisional.
func (c *command) isProvisional() bool {
	return c.follows != "" || slices.Contains(unsettledCommands, c.name)
}

// isUncompared reports whether a change in the history of a command comes from a release after Redis 8.8 or Valkey
// 9.1. The version alone tells, because Redis has no 8.1 and no 9.
func isUncompared(change cmdtable.Change) bool {
	return isBeyondRedis(change) && !slices.ContainsFunc([]string{"8.1.", "9.0.", "9.1."}, func(valkey string) bool {
		return strings.HasPrefix(change.Since, valkey)
	})
}
