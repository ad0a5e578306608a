package shell

import (
	"bytes"
	"slices"
	"strings"

	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
)

// Help is what is known about commands, sorted by name.
type Help []Entry

// Entry is what is known about one command, subcommand or group of commands.
type Entry struct {
	Name    string   // "GET", "CONFIG SET", "@string"
	Words   []string // of Name
	Params  string   // what may follow Name
	Summary string
	Since   string
	Group   string   // without the "@"; "" if the entry is a group itself
	tokens  []string // the literal words among what may follow
}

// Topic returns the commands whose names begin with words, or the commands of a group, "@name".
func (h Help) Topic(words []string) (found []*Entry) {
	group, byGroup := strings.CutPrefix(words[0], "@")
	for i := range h {
		e := &h[i]
		if e.Group != "" && (byGroup && strings.EqualFold(group, e.Group) || !byGroup && e.startsWith(words)) {
			found = append(found, e)
		}
	}
	return found
}

// startsWith reports whether the entry's name is words, or goes on behind them.
func (e *Entry) startsWith(words []string) bool {
	return len(words) <= len(e.Words) && slices.EqualFunc(words, e.Words[:len(words)], strings.EqualFold)
}

// ownDocs returns what our server would reply to COMMAND DOCS.
func ownDocs() resp.Value {
	w := resp.Writer{Proto: 3}
	rows := cmdtable.All()
	w.Map(len(rows))
	for _, row := range rows {
		w.BulkString(row.FullName())
		row.WriteDocs(&w)
	}
	v, err := resp.NewReader(bytes.NewReader(w.Buf)).Read()
	if err != nil {
		panic("BUG: the writer's reply cannot be read: " + err.Error())
	}
	return v
}

// OwnHelp is what is known without a server: the commands of ours.
func OwnHelp() Help { return NewHelp(ownDocs()) }

// NewHelp reads a reply to COMMAND DOCS, in either protocol. What it does not understand it leaves out.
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

// pairs goes over a map's entries, which in RESP2 is an array of keys and values in turn.
func pairs(v resp.Value) func(yield func(string, resp.Value) bool) {
	return func(yield func(string, resp.Value) bool) {
		for i := 0; i+1 < len(v.Elems); i += 2 {
			if !yield(v.Elems[i].Str, v.Elems[i+1]) {
				return
			}
		}
	}
}

// argument is a node of a command's syntax.
type argument struct {
	name, kind string
	token      string
	hasToken   bool
	optional   bool
	multiple   bool
	tokenAgain bool // the token is repeated with the value
	inner      []resp.Value
}

func newArgument(v resp.Value) (a argument) {
	for key, v := range pairs(v) {
		switch key {
		case "name", "display_text": // the second, if there is one, is the better name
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
				a.tokenAgain = a.tokenAgain || flag.Str == "multiple_token"
			}
		}
	}
	return a
}

// orEmpty spells the empty string as a user would type it.
func orEmpty(s string) string {
	if s == "" {
		return `""`
	}
	return s
}

// appendParams appends the syntax of arguments: [EX seconds|PX milliseconds] key [key ...].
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
		token = orEmpty(a.token)
	}
	var value []byte
	switch a.kind {
	case "oneof":
		value = appendParams(nil, a.inner, "|")
	case "block":
		value = appendParams(nil, a.inner, " ")
	case "pure-token":
	default:
		value = []byte(orEmpty(a.name))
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
		if a.tokenAgain {
			dst = append(dst, token...)
		}
		dst = append(append(dst, value...), " ...]"...)
	}
	if a.optional {
		dst = append(dst, ']')
	}
	return dst
}

// appendTokens appends the literal words in a command's syntax.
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
