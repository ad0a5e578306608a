package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/cmdtable"
)

func TestPagesAreCurrent(t *testing.T) {
	pages, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join("../../..", outputDir)
	for name, want := range pages {
		if got, _ := os.ReadFile(filepath.Join(dir, name)); string(got) != want {
			t.Errorf("%s/%s is out of date; run: go run ./internal/tools/commanddocs", outputDir, name)
		}
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if pages[f.Name()] == "" {
			t.Errorf("%s/%s is not generated; delete it", outputDir, f.Name())
		}
	}
}

func TestExceptionsNameEachCommandOnce(t *testing.T) {
	seen := map[string]bool{}
	for _, e := range exceptions {
		for name := range strings.FieldsSeq(e.names) {
			exists := cmdtable.GroupTable().LookupFullName([]byte(name)) != nil ||
				cmdtable.SentinelTable().LookupFullName([]byte(name)) != nil
			if !exists || seen[name] {
				t.Errorf("%s is not a command, or is listed twice", name)
			}
			seen[name] = true
		}
	}
}

func TestFormatSyntax(t *testing.T) {
	for syntax, want := range map[string]string{
		"a b...":                            "X a b [b ...]",
		"<data: a b>...":                    "X a b [a b ...]",
		"[a]... [GET a]... [IDS a...]":      "X [a ...] [GET a]... [IDS a [a ...]]",
		"<from: LEFT | RIGHT> [c: NX | XX]": "X <LEFT | RIGHT> [NX | XX]",
		"[ON <HASH | JSON>]":                "X [ON <HASH | JSON>]",
		"<p: EXACT a | GLOB b>...":          "X <EXACT a | GLOB b>...",
		"<o: <unit: M | KM> | ALL>":         "X <M | KM | ALL>",
	} {
		row := cmdtable.Row{Syntax: syntax}
		if got := formatSyntax("X", row.Args()); got != want {
			t.Errorf("%s: got %s, want %s", syntax, got, want)
		}
	}
}
