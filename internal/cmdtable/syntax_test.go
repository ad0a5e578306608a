package cmdtable

import (
	"reflect"
	"strings"
	"testing"
)

func TestParseSyntax(t *testing.T) {
	yes, no := Arg{Name: "yes", Type: TokenArg, Token: "YES"}, Arg{Name: "no", Type: TokenArg, Token: "NO"}
	id, count := Arg{Name: "id"}, Arg{Name: "count", Type: IntegerArg}
	const again = Multiple | MultipleToken
	with := func(a Arg, change func(a *Arg)) []Arg {
		change(&a)
		return []Arg{a}
	}
	for syntax, want := range map[string][]Arg{
		"":                      nil,
		"id count":              {id, count},
		"count:string":          {{Name: "count"}},
		"ip:port:string":        {{Name: "ip:port"}},
		"id@1.2.0-3.4.0":        {{Name: "id", Since: "1.2.0", DeprecatedSince: "3.4.0"}},
		"pattern#1":             {{Name: "pattern", Type: PatternArg, Key: Spec1}},
		"crash:pure-token":      {{Name: "crash", Type: TokenArg}},
		"YES NO":                {yes, no},
		"<YES> id":              {yes, id},
		"[id]":                  with(id, func(a *Arg) { a.Flags = Optional }),
		"[id...]":               with(id, func(a *Arg) { a.Flags = Optional | Multiple }),
		"MAX count":             with(count, func(a *Arg) { a.Token = "MAX" }),
		"MAX@1.2.0 count":       with(count, func(a *Arg) { a.Token, a.Since = "MAX", "1.2.0" }),
		"[MAX count...]":        with(count, func(a *Arg) { a.Token, a.Flags = "MAX", Optional|Multiple }),
		"[MAX count]...":        with(count, func(a *Arg) { a.Token, a.Flags = "MAX", Optional|again }),
		"<most: MAX count>":     with(count, func(a *Arg) { a.Name, a.Shown, a.Token = "most", "count", "MAX" }),
		"<sure@1.2.0: YES>":     with(yes, func(a *Arg) { a.Name, a.Since = "sure", "1.2.0" }),
		"<data: id count>...":   {{Name: "data", Type: Block, Flags: Multiple, Args: []Arg{id, count}}},
		"IDS <count id>":        {{Name: "ids", Type: Block, Token: "IDS", Args: []Arg{count, id}}},
		"IDS <one: id>":         {{Name: "one", Type: Block, Token: "IDS", Args: []Arg{id}}},
		"[sure: YES | NO]":      {{Name: "sure", Type: OneOf, Flags: Optional, Args: []Arg{yes, no}}},
		"SURE <YES\n\t|\n\tNO>": {{Name: "sure", Type: OneOf, Token: "SURE", Args: []Arg{yes, no}}},
		"<new: *>":              {{Name: "new", Type: TokenArg, Token: "*"}},
		`<none: "">`:            {{Name: "none", Type: TokenArg, Token: EmptyToken}},
		"key source key...": {
			{Name: "key", Type: KeyArg, Key: Spec0},
			{Name: "source", Type: KeyArg, Key: Spec1},
			{Name: "key", Type: KeyArg, Key: Spec1, Flags: Multiple}, // there are only two specs
		},
	} {
		if got, err := parseSyntax(syntax, 2); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s\n got %+v, %v\nwant %+v", syntax, got, err, want)
		}
	}
}

func TestSyntaxErrors(t *testing.T) {
	for syntax, want := range map[string]string{
		"[key":                  "] is missing",
		"<key]":                 "> is missing",
		"key]":                  "brackets are missing",
		"YES | NO":              "brackets are missing",
		"[YES | NO]":            "a name is missing",
		"<field value>":         "a name is missing",
		"[]":                    "an argument is missing",
		"[mode: YES | ]":        "an argument is missing",
		"[mode: field key | X]": "a choice of several words needs brackets",
		"count:number":          "unknown type",
		"key mode: YES":         "unknown type",
		"...":                   "a name is missing",
	} {
		if args, err := parseSyntax(syntax, 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %+v, %v, want %q", syntax, args, err, want)
		}
	}
}

// TestSyntaxes checks that the syntax of every row parses, and that wordTypes has no unused words.
func TestSyntaxes(t *testing.T) {
	needed := map[string]bool{}
	var note func(args []Arg)
	note = func(args []Arg) {
		for _, a := range args {
			needed[a.Name], needed[a.Shown] = true, true
			note(a.Args)
		}
	}
	everyRow(func(r *Row) { note(r.Args()) })
	for t1, words := range wordTypes {
		for word := range strings.FieldsSeq(words) {
			if !needed[word] || typeOfWord()[word] != t1 {
				t.Errorf("%q is listed for type %s, but is unused or also listed for another type", word, t1)
			}
		}
	}
}
