package migrate

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/topology"
)

// capabilities lists the features that a server supports, or that all masters of a cluster support.
type capabilities struct {
	rdbVersion  int  // RDB version
	memberTTLs  bool // set members can expire
	idempotency bool // XIDMPRECORD can restore the idempotent IDs of a stream
	noEvict     bool // BLESS can exempt keys from eviction
	padsFilters bool // small Bloom filters get more bits than in Redis
	compresses  bool // value-compression is on
	deepPaths   bool // json-auto-create-deep-paths is on
}

func (c capabilities) hasFunctions() bool { return c.rdbVersion >= 10 }
func (c capabilities) hasFieldTTLs() bool { return c.rdbVersion >= rdb.TypeHashTTL.Since() }

// capabilitiesOf returns the features of a server. info is the section "server" of its INFO.
func capabilitiesOf(c *topology.Conn, info topology.Fields) (capabilities, error) {
	// Probe for the commands, because the version number does not show whether a server has them.
	known, err := c.Call("COMMAND", "INFO", "SPEXPIREAT", "XIDMPRECORD", "BLESS")
	if _, rejected := errors.AsType[remote.ReplyError](err); err != nil && !rejected {
		return capabilities{}, err
	}
	has := func(i int) bool { return i < len(known.Elems) && !known.Elems[i].Null }
	result := capabilities{rdbVersion: rdbVersionOf(info), memberTTLs: has(0), idempotency: has(1), noEvict: has(2)}
	if result.memberTTLs { // older servers lack the parameter too
		if result.deepPaths, err = isEnabled(c, "json-auto-create-deep-paths"); err != nil {
			return capabilities{}, err
		}
	}
	if info["vermilion_version"] == "" {
		return result, nil
	}
	result.padsFilters = true
	result.compresses, err = isEnabled(c, "value-compression")
	return result, err
}

// isEnabled reports whether a parameter is known to be yes. A server may refuse to tell.
func isEnabled(c *topology.Conn, parameter string) (bool, error) {
	setting, err := c.Call("CONFIG", "GET", parameter)
	if _, rejected := errors.AsType[remote.ReplyError](err); err != nil && !rejected {
		return false, err
	}
	return len(setting.Elems) == 2 && setting.Elems[1].Str == "yes", nil
}

// intersect returns the features that both servers support.
func (c capabilities) intersect(other capabilities) capabilities {
	return capabilities{
		rdbVersion:  min(c.rdbVersion, other.rdbVersion),
		memberTTLs:  c.memberTTLs && other.memberTTLs,
		idempotency: c.idempotency && other.idempotency,
		noEvict:     c.noEvict && other.noEvict,
		padsFilters: c.padsFilters && other.padsFilters,
		compresses:  c.compresses && other.compresses,
		deepPaths:   c.deepPaths && other.deepPaths,
	}
}

// unknownCommands returns those of the named commands that the server does not have.
func (c *client) unknownCommands(names []string) (unknown []string, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	infos, err := c.run(0, "", append([]string{"COMMAND", "INFO"}, names...)...)
	for i, info := range infos.Elems {
		if len(info.Elems) == 0 {
			unknown = append(unknown, names[i])
		}
	}
	return unknown, err
}

// usedCommands returns the sorted names, in lower case, of the commands that any master has run.
func (c *client) usedCommands() ([]string, error) {
	used := map[string]bool{}
	for _, host := range c.masters() {
		info, err := c.info(host, "commandstats")
		if err != nil {
			return nil, err
		}
		for field, stats := range info {
			name, ok := strings.CutPrefix(strings.ToLower(field), "cmdstat_")
			if ok && !strings.HasPrefix(stats, "calls=0,") {
				used[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(used)), nil
}

// modules returns the names of the server's modules, or nil if it refuses to list them.
func (c *client) modules() (names []string, err error) {
	v, err := c.run(0, "", "MODULE", "LIST")
	if _, rejected := errors.AsType[remote.ReplyError](err); rejected {
		return nil, nil
	}
	for _, module := range v.Elems {
		names = append(names, pairsOf(module)["name"].Str)
	}
	return names, err
}

// isUnknownCommand reports whether err is a server's reply to a command that it does not have.
func isUnknownCommand(err error) bool {
	reply, ok := errors.AsType[remote.ReplyError](err)
	return ok && strings.Contains(string(reply), "unknown command")
}

// pairsOf converts a reply of alternating names and values to a map.
func pairsOf(v resp.Value) map[string]resp.Value {
	values := map[string]resp.Value{}
	for i := 0; i+1 < len(v.Elems); i += 2 {
		values[v.Elems[i].Str] = v.Elems[i+1]
	}
	return values
}
