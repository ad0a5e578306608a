package shell

import (
	"bytes"
	"slices"
	"strings"

	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
)

// Help is the documentation of a server's commands, sorted by name.
type Help []Entry

// Entry documents one command, subcommand or command group.
type Entry struct {
	Name    string   // "GET", "CONFIG SET", "@string"
	Words   []string // the name, split into words
	Params  string   // syntax of the arguments
	Summary string
	Since   string
	Group   string   // without the "@"; empty if the entry describes a group
	tokens  []string // literal keywords in the syntax, such as NX
}

// Topic returns the commands whose names begin with the words in argv. If argv[0] has the form "@group", it returns the
// commands of that group.
func (h Help) Topic(argv []string) (found []*Entry) {
	group, byGroup := strings.CutPrefix(argv[0], "@")
	for i := range h {
		e := &h[i]
		if e.Group != "" && ((byGroup && strings.EqualFold(group, e.Group)) || (!byGroup && e.startsWith(argv))) {
			found = append(found, e)
		}
	}
	return found
}

// startsWith reports whether the entry's name begins with the words in argv.
func (e *Entry) startsWith(argv []string) bool {
	return len(argv) <= len(e.Words) && slices.EqualFunc(argv, e.Words[:len(argv)], strings.EqualFold)
}

// builtinDocs returns Vermilion's reply to COMMAND DOCS, generated from the command table.
func builtinDocs() resp.Value {
	w := resp.Writer{Proto: 3}
	rows := cmdtable.GroupTable().All()
	w.Map(len(rows))
	for _, row := range rows {
		w.BulkString(row.FullName())
		row.WriteDocs(&w)
	}
	v, err := resp.NewReader(bytes.NewReader(w.Buf)).Read()
	if err != nil {
		panic("BUG: cannot parse the generated COMMAND DOCS reply: " + err.Error())
	}
	return v
}

// BuiltinHelp returns the help for Vermilion's commands. It needs no connection to a server.
func BuiltinHelp() Help { return NewHelp(builtinDocs()) }

// NewHelp parses a RESP2 or RESP3 reply to COMMAND DOCS. It ignores unknown fields.
func NewHelp(docs resp.Value) Help {
	var help Help
	groups := map[string]bool{}
	var add func(docs resp.Value)
	add = func(docs resp.Value) {
		for name, doc := range pairs(docs) {
			var e Entry
			e.Name = strings.ToUpper(strings.Replace(name, "|", " ", 1))
			e.Words = strings.Fields(e.Name)
			for key, v := range pairs(doc) {
				switch key {
				case "summary":
					e.Summary = v.Str
				case "since":
					e.Since = v.Str
				case "group":
					e.Group = v.Str
				case "arguments":
					e.Params = string(appendParams(nil, v.Elems, " "))
					e.tokens = appendTokens(nil, v.Elems)
				case "subcommands":
					add(v)
				}
			}
			groups[e.Group] = true
			help = append(help, e)
		}
	}
	add(docs)
	for group := range groups {
		help = append(help, Entry{Name: "@" + group, Words: []string{"@" + group}})
	}
	slices.SortFunc(help, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	return help
}

// pairs iterates over the entries of a map. In RESP2, a map is an array of alternating keys and values.
func pairs(v resp.Value) func(yield func(string, resp.Value) bool) {
	return func(yield func(string, resp.Value) bool) {
		for i := 0; i+1 < len(v.Elems); i += 2 {
			if !yield(v.Elems[i].Str, v.Elems[i+1]) {
				return
			}
		}
	}
}

// argument is a node in the syntax tree of a command.
type argument struct {
	name, kind  string
	token       string
	hasToken    bool
	optional    bool
	multiple    bool
	repeatToken bool // the token is repeated before each value
	inner       []resp.Value
}

func newArgument(v resp.Value) (a argument) {
	for key, v := range pairs(v) {
		switch key {
		case "name", "display_text": // display_text, if present, follows name in the reply and so overrides it
			a.name = v.Str
		case "type":
			a.kind = v.Str
		case "token":
			a.token, a.hasToken = v.Str, true
		case "arguments":
			a.inner = v.Elems
		case "flags":
			for _, flag := range v.Elems {
				a.optional = a.optional || flag.Str == "optional"
				a.multiple = a.multiple || flag.Str == "multiple"
				a.repeatToken = a.repeatToken || flag.Str == "multiple_token"
			}
		}
	}
	return a
}

// quoteIfEmpty returns s, or a pair of quotes if s is empty.
func quoteIfEmpty(s string) string {
	if s == "" {
		return `""`
	}
	return s
}

// appendParams appends the syntax of args, such as "[EX seconds|PX milliseconds] key [key ...]".
func appendParams(dst []byte, args []resp.Value, separator string) []byte {
	for i, v := range args {
		if i > 0 {
			dst = append(dst, separator...)
		}
		dst = newArgument(v).append(dst)
	}
	return dst
}

func (a argument) append(dst []byte) []byte {
	token := ""
	if a.hasToken {
		token = quoteIfEmpty(a.token)
	}
	var value []byte
	switch a.kind {
	case "oneof":
		value = appendParams(nil, a.inner, "|")
	case "block":
		value = appendParams(nil, a.inner, " ")
	case "pure-token":
	default:
		value = []byte(quoteIfEmpty(a.name))
	}
	if token != "" && a.kind != "pure-token" {
		token += " "
	}
	if a.optional {
		dst = append(dst, '[')
	}
	dst = append(append(dst, token...), value...)
	if a.multiple {
		dst = append(dst, " ["...)
		if a.repeatToken {
			dst = append(dst, token...)
		}
		dst = append(append(dst, value...), " ...]"...)
	}
	if a.optional {
		dst = append(dst, ']')
	}
	return dst
}

// appendTokens appends the literal keywords in the syntax of args, without duplicates.
func appendTokens(dst []string, args []resp.Value) []string {
	for _, v := range args {
		a := newArgument(v)
		if a.token != "" && !slices.Contains(dst, a.token) {
			dst = append(dst, a.token)
		}
		dst = appendTokens(dst, a.inner)
	}
	return dst
}
