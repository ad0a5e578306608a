package main

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/cmdtable"
)

var argumentVersion = regexp.MustCompile(`@(\d+\.\d+\.\d+)`)

// Whatever the command table dates after the releases that the tests run must be marked, unless it is our own.
func TestUncomparedIsProvisional(t *testing.T) {
	unused := slices.AppendSeq(slices.Clone(unsettledCommands), maps.Keys(unsettledParts))
	for _, c := range allCommands() {
		unused = slices.DeleteFunc(unused, func(name string) bool { return name == c.name })
		var versions []string
		if !c.isAddition() || c.follows != "" {
			versions = append(versions, c.row.Since)
		}
		for _, match := range argumentVersion.FindAllStringSubmatch(c.row.Syntax, -1) {
			versions = append(versions, match[1])
		}
		var entry strings.Builder
		c.writeEntry(&entry)
		for _, version := range versions {
			if isUncompared(cmdtable.Change{Since: version}) && !strings.Contains(entry.String(), provisionalLabel) {
				t.Errorf("%s follows version %s, but its entry marks nothing as provisional", c.name, version)
			}
		}
	}
	if len(unused) != 0 {
		t.Errorf("provisional.go names unknown commands: %q", unused)
	}
}
