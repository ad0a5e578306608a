package remote

import (
	"errors"
	"strconv"
	"strings"

	"vermilion/internal/net/resp"
)

// Fields holds the values in a reply, such as that to INFO, by name.
type Fields map[string]string

// ParseInfo parses a reply to INFO or CLUSTER INFO.
func ParseInfo(text string) Fields { return splitFields(text, "\n", ":") }

func splitFields(text, betweenFields, afterName string) Fields {
	f := Fields{}
	for field := range strings.SplitSeq(text, betweenFields) {
		if name, value, ok := strings.Cut(strings.TrimSpace(field), afterName); ok {
			f[name] = value
		}
	}
	return f
}

// Int returns the value of a field, or 0 if it is missing or not a number.
func (f Fields) Int(name string) int64 {
	n, _ := strconv.ParseInt(f[name], 10, 64)
	return n
}

// Parts returns the parts of a field whose value is a list such as "keys=1,expires=0".
func (f Fields) Parts(name string) Fields { return splitFields(f[name], ",", "=") }

// Databases returns the parts of each field of INFO keyspace, by database number.
func (f Fields) Databases() map[int]Fields {
	databases := map[int]Fields{}
	for name := range f {
		digits, isDB := strings.CutPrefix(name, "db")
		if db, err := strconv.Atoi(digits); isDB && err == nil {
			databases[db] = f.Parts(name)
		}
	}
	return databases
}

// Keys returns the number of keys in all databases of INFO keyspace.
func (f Fields) Keys() (total int64) {
	for _, db := range f.Databases() {
		total += db.Int("keys")
	}
	return total
}

// Evicts reports whether the fields of INFO memory describe a server that evicts from any database when it is full.
func (f Fields) Evicts() bool {
	return (f.Int("maxmemory") > 0 || f.Int("implicit_maxmemory") > 0) && f["maxmemory_policy"] != "noeviction"
}

// HasCaches reports whether the server has cache databases. It evicts their keys in spite of its maxmemory_policy, and
// also without maxmemory.
func (f Fields) HasCaches() bool { return f["cache_databases"] != "" }

// ServesAsLeader reports whether the fields of INFO raft describe a leader that has taken over. Unlike raft_ready, this
// stays true while the leader has paused its clients, which a tool may have asked for.
func (f Fields) ServesAsLeader() bool { return f["raft_serves_as_leader"] == "1" }

// IsDurableCluster reports whether the fields of INFO cluster describe a node of a cluster whose shards are Raft
// groups.
func (f Fields) IsDurableCluster() bool { return f["cluster_durable"] == "1" }

// Info returns the fields of a section of INFO.
func (c *Conn) Info(section string) (Fields, error) {
	v, err := c.Do("INFO", section)
	return ParseInfo(v.Str), err
}

// RaftInfo returns the fields of INFO raft. There are none unless the server is a node of a Raft group.
func (c *Conn) RaftInfo() (Fields, error) { return c.OptionalInfo("raft") }

// OptionalInfo is Info for a section that the server may lack.
func (c *Conn) OptionalInfo(section string) (Fields, error) {
	info, err := c.Info(section)
	if reply, ok := errors.AsType[ReplyError](err); ok && reply.HasCode("ERR") {
		return nil, nil // some proxies reject unknown sections
	}
	return info, err
}

// ParseMap returns the values of a map reply, in RESP2 or RESP3, by name.
func ParseMap(reply resp.Value) map[string]resp.Value {
	values := map[string]resp.Value{}
	for i := 0; i+1 < len(reply.Elems); i += 2 {
		values[reply.Elems[i].Str] = reply.Elems[i+1]
	}
	return values
}
