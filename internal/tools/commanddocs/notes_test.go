package main

import (
	"regexp"
	"strings"
	"testing"
)

// popularCommands are the 60 commands that we expect applications to use most.
const popularCommands = `
	DEL EXISTS EXPIRE KEYS PEXPIRE SCAN TTL TYPE UNLINK
	DECR GET GETEX INCR INCRBY MGET MSET SET SETEX SETNX
	HDEL HGET HGETALL HINCRBY HMGET HSCAN HSET
	BLPOP BRPOP LLEN LPOP LPUSH LRANGE LTRIM RPOP RPUSH
	SADD SISMEMBER SMEMBERS SREM
	ZADD ZINCRBY ZRANGE ZRANGEBYSCORE ZREM ZSCORE
	XACK XADD XREAD XREADGROUP
	PUBLISH SUBSCRIBE EXEC MULTI WATCH EVAL EVALSHA
	AUTH INFO PING SELECT`

// loadEntries returns all commands with their notes, by name.
func loadEntries(t *testing.T) map[string]*command {
	t.Helper()
	families, err := loadFamilies()
	if err != nil {
		t.Fatal(err)
	}
	entries := map[string]*command{}
	for _, f := range families {
		for _, c := range f.commands {
			entries[c.name] = c
		}
	}
	return entries
}

// splitNotes separates the description of a command from its example, at the same label as test/reference.
func splitNotes(c *command) (description, example string) {
	description, example, _ = strings.Cut(strings.Join(c.notes, "\n")+"\n", "**Example:**")
	return description, example
}

func hasExample(c *command) bool {
	_, example := splitNotes(c)
	line := "6379> " + c.name
	return strings.Contains(example, line+" ") || strings.Contains(example, line+"\n")
}

func TestEntriesAreComplete(t *testing.T) {
	for name, c := range loadEntries(t) {
		if c.row.Complexity == "" {
			t.Errorf("%s has no complexity", name)
		}
		if words := len(strings.Fields(name)); c.row.Syntax == "" && !c.row.ArityOK(words) {
			t.Errorf("%s needs arguments, but has no syntax", name)
		}
		description, _ := splitNotes(c)
		if n := strings.Count(description, "**Reply:** "); n != 1 {
			t.Errorf("notes/%s: %s states its reply %d times, want once", c.file, name, n)
		}
		// No other documentation of a released server can stand in for these.
		if c.isAddition() && (!strings.Contains(description, "**Errors:**") || !hasExample(c)) {
			t.Errorf("notes/%s: %s lacks its errors or an example", c.file, name)
		}
	}
}

func TestPopularCommandsAreExplained(t *testing.T) {
	entries := loadEntries(t)
	keyword := regexp.MustCompile(`[A-Z]+`)
	for name := range strings.FieldsSeq(popularCommands) {
		c := entries[name]
		if c == nil {
			t.Fatalf("%s is not a command", name)
		}
		if !hasExample(c) {
			t.Errorf("notes/%s: %s has no example that runs it", c.file, name)
		}
		description, _ := splitNotes(c)
		for _, option := range keyword.FindAllString(strings.TrimPrefix(c.syntax, name), -1) {
			if !strings.Contains(description, "`"+option+"`") {
				t.Errorf("notes/%s: %s does not explain its option %s", c.file, name, option)
			}
		}
	}
}

// TestListsAndTablesFollowBlankLines guards the site: without the blank line, Python-Markdown silently continues the
// paragraph.
func TestListsAndTablesFollowBlankLines(t *testing.T) {
	pages, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	attached := regexp.MustCompile(`(?m)^[^-| \n].*\n[-|] .*`)
	for name, text := range pages {
		for _, lines := range attached.FindAllString(text, -1) {
			t.Errorf("%s needs a blank line between:\n%s", name, lines)
		}
	}
}
