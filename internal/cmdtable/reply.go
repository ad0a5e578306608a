package cmdtable

import (
	"cmp"
	"math/bits"
	"strings"

	"vermilion/internal/net/resp"
)

// WriteInfo appends the command's entry to a reply of COMMAND or COMMAND INFO. The entry has ten elements; the last
// element holds the entries of the subcommands.
func (r *Row) WriteInfo(w *resp.Writer) {
	w.Array(10)
	w.BulkString(r.fullName)
	w.Int(int64(r.Arity))
	writeNames(w, uint32(r.Flags), flagNames)
	w.Int(int64(r.legacy.first))
	w.Int(int64(r.legacy.last))
	w.Int(int64(r.legacy.step))
	r.writeCategories(w)
	tips := strings.Fields(r.Tips)
	w.Set(len(tips))
	for _, tip := range tips {
		w.BulkString(tip)
	}
	w.Set(len(r.Keys))
	for i := range r.Keys {
		r.Keys[i].write(w)
	}
	if r.Sub == nil {
		w.Set(0)
		return
	}
	w.Array(len(r.Sub))
	for _, s := range r.Sub {
		s.WriteInfo(w)
	}
}

// writeCategories appends the command's ACL categories as a set of "@name" strings.
func (r *Row) writeCategories(w *resp.Writer) {
	w.Set(bits.OnesCount32(uint32(r.Cats)))
	for i, name := range categoryNames {
		if r.Cats&(1<<i) != 0 {
			w.Status("@" + name)
		}
	}
}

// Write appends the names of the key flags as a set, as in COMMAND GETKEYSANDFLAGS.
func (f KeyFlags) Write(w *resp.Writer) { writeNames(w, uint32(f), keyFlagNames) }

// writeNames appends the names of the bits set in flags, as a RESP set. Bits without a name are ignored.
func writeNames(w *resp.Writer, flags uint32, names []string) {
	w.Set(bits.OnesCount32(flags & (1<<len(names) - 1)))
	for i, name := range names {
		if flags&(1<<i) != 0 {
			w.Status(name)
		}
	}
}

func (s *KeySpec) write(w *resp.Writer) {
	fields := 3
	if s.Notes != "" {
		fields++
	}
	w.Map(fields)
	if s.Notes != "" {
		writeText(w, "notes", s.Notes)
	}
	w.BulkString("flags")
	s.Flags.Write(w)

	w.BulkString("begin_search")
	switch {
	case s.Index > 0:
		writeSpec(w, "index", field{"index", s.Index})
	case s.Keyword != "":
		w.Map(2)
		writeText(w, "type", "keyword")
		w.BulkString("spec")
		w.Map(2)
		writeText(w, "keyword", s.Keyword)
		w.BulkString("startfrom")
		w.Int(int64(s.From))
	default:
		writeSpec(w, "unknown")
	}

	w.BulkString("find_keys")
	switch {
	case !s.known():
		writeSpec(w, "unknown")
	case s.FirstKey > 0:
		writeSpec(w, "keynum",
			field{"keynumidx", s.NumIdx}, field{"firstkey", s.FirstKey}, field{"keystep", s.Step})
	default:
		writeSpec(w, "range", field{"lastkey", s.Last}, field{"keystep", s.Step}, field{"limit", s.Limit})
	}
}

type field struct {
	name string
	n    int
}

func writeSpec(w *resp.Writer, kind string, fields ...field) {
	w.Map(2)
	writeText(w, "type", kind)
	w.BulkString("spec")
	w.Map(len(fields))
	for _, f := range fields {
		w.BulkString(f.name)
		w.Int(int64(f.n))
	}
}

func writeText(w *resp.Writer, name, text string) {
	w.BulkString(name)
	w.BulkString(text)
}

// WriteDocs appends the command's documentation map, as in the reply to COMMAND DOCS.
func (r *Row) WriteDocs(w *resp.Writer) {
	m := mapWriter{w: w, mark: w.Mark()}
	m.text("summary", r.Summary)
	m.text("since", r.Since)
	m.text("group", r.Group)
	m.text("complexity", r.Complexity)
	if r.DocFlags != 0 {
		m.key("doc_flags")
		writeNames(w, uint32(r.DocFlags), docFlagNames)
	}
	m.text("deprecated_since", r.DeprecatedSince)
	m.text("replaced_by", r.ReplacedBy)
	if len(r.History) > 0 {
		m.key("history")
		w.Set(len(r.History))
		for _, c := range r.History {
			w.Array(2)
			w.BulkString(c.Since)
			w.BulkString(c.Text)
		}
	}
	if args := r.Args(); len(args) > 0 {
		m.key("arguments")
		writeArgs(w, args)
	}
	if r.Sub != nil {
		m.key("subcommands")
		w.Map(len(r.Sub))
		for _, s := range r.Sub {
			w.BulkString(s.fullName)
			s.WriteDocs(w)
		}
	}
	m.end()
}

func writeArgs(w *resp.Writer, args []Arg) {
	w.Array(len(args))
	for i := range args {
		a := &args[i]
		m := mapWriter{w: w, mark: w.Mark()}
		m.text("name", a.Name)
		m.text("type", a.Type.String())
		if a.Type != OneOf && a.Type != Block {
			m.text("display_text", cmp.Or(a.Shown, a.Name))
		}
		if a.Key != 0 {
			m.key("key_spec_index")
			w.Int(int64(a.Key - Spec0))
		}
		if a.Token == EmptyToken {
			m.key("token")
			w.BulkString("")
		} else {
			m.text("token", a.Token)
		}
		m.text("since", a.Since)
		m.text("deprecated_since", a.DeprecatedSince)
		if a.Flags != 0 {
			m.key("flags")
			writeNames(w, uint32(a.Flags), argFlagNames)
		}
		if a.Type == OneOf || a.Type == Block {
			m.key("arguments")
			writeArgs(w, a.Args)
		}
		m.end()
	}
}

// mapWriter writes a RESP map whose size is not known in advance. It counts the entries as they are appended. When the
// map is complete, the method end inserts the map header in front of the entries.
type mapWriter struct {
	w    *resp.Writer
	mark int
	n    int
}

func (m *mapWriter) key(name string) {
	m.w.BulkString(name)
	m.n++
}

// text appends a map entry with a string value, unless the value is empty.
func (m *mapWriter) text(name, text string) {
	if text != "" {
		m.key(name)
		m.w.BulkString(text)
	}
}

func (m *mapWriter) end() { m.w.SetMap(m.mark, m.n) }
