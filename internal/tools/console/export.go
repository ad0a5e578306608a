package console

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
)

const pieceElements = 500 // of a key, that are read at a time, and made again by one command

// exporter writes the commands that make keys again, a line for each, as redis-cli reads them.
type exporter struct {
	v    *session
	ctx  context.Context
	host string
	db   int
	out  bytes.Buffer
}

// export answers with the commands that make some keys.
func (a *api) export(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		DB   int
		Node string
		Keys []any
	}
	if !read(w, r, &q) {
		return
	}
	keys, err := parseCommand(append([]any{"EXISTS"}, q.Keys...))
	if err == nil {
		err = v.reach(r.Context(), q.Node)
	}
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	e := &exporter{v: v, ctx: r.Context(), host: q.Node, db: q.DB}
	for _, key := range keys[1:] {
		if err := e.key(key); err != nil {
			fail(w, http.StatusBadGateway, string(words.AppendQuoted(nil, key))+": "+err.Error())
			return
		}
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Write(e.out.Bytes())
}

// ask runs a command, wherever in a cluster its key is. An error reply is an error.
func (e *exporter) ask(args ...string) (resp.Value, error) {
	ctx, cancel := context.WithTimeoutCause(e.ctx, patience, errImpatient)
	defer cancel()
	commands := []command{args}
	replies, err := e.v.run(ctx, e.host, e.db, commands)
	if err == nil {
		err = e.v.follow(ctx, e.host, commands, replies)
	}
	if err == nil && replies[0].IsError() {
		err = errors.New(replies[0].Str)
	}
	if err != nil {
		return resp.Value{}, err
	}
	return replies[0], nil
}

var plainWord = regexp.MustCompile(`^[\w:.@/$*+-]+$`)

func (e *exporter) write(args ...string) {
	for i, arg := range args {
		if i > 0 {
			e.out.WriteByte(' ')
		}
		if plainWord.MatchString(arg) {
			e.out.WriteString(arg)
		} else {
			e.out.Write(words.AppendQuoted(nil, arg))
		}
	}
	e.out.WriteByte('\n')
}

// key writes the commands for one key; none if there is no such key.
func (e *exporter) key(key string) error {
	kind, err := e.ask("TYPE", key)
	if err != nil {
		return err
	}
	left, err := e.ask("PTTL", key)
	if err != nil {
		return err
	}
	switch kind.Str {
	case "none":
		return nil
	case "string":
		err = e.whole(key, "SET", "GET", key)
	case "list":
		err = e.list(key)
	case "hash":
		err = e.scan(key, "HSCAN", e.fields)
	case "set":
		err = e.scan(key, "SSCAN", func(key string, members []string) error {
			e.write(append([]string{"SADD", key}, members...)...)
			return nil
		})
	case "zset":
		err = e.scan(key, "ZSCAN", func(key string, pairs []string) error {
			for i := 0; i+1 < len(pairs); i += 2 {
				pairs[i], pairs[i+1] = pairs[i+1], pairs[i] // ZADD has the score first
			}
			e.write(append([]string{"ZADD", key}, pairs...)...)
			return nil
		})
	case "stream":
		err = e.stream(key)
	case "ReJSON-RL":
		err = e.whole(key, "JSON.SET", "JSON.GET", key)
	default:
		err = e.dump(key)
	}
	if err == nil && left.Int > 0 {
		e.write("PEXPIREAT", key, strconv.FormatInt(time.Now().UnixMilli()+left.Int, 10))
	}
	return err
}

// whole writes a value that one reply has.
func (e *exporter) whole(key, maker string, look ...string) error {
	value, err := e.ask(look...)
	if err != nil || value.Null { // it may have gone meanwhile
		return err
	}
	if maker == "JSON.SET" {
		e.write(maker, key, "$", value.Str)
	} else {
		e.write(maker, key, value.Str)
	}
	return nil
}

// dump is for what no command makes again as it is. Only servers with the same type and format read it.
func (e *exporter) dump(key string) error {
	value, err := e.ask("DUMP", key)
	if err == nil && !value.Null {
		e.write("RESTORE", key, "0", value.Str)
	}
	return err
}

func (e *exporter) list(key string) error {
	for begin := 0; ; begin += pieceElements {
		piece, err := e.ask("LRANGE", key, strconv.Itoa(begin), strconv.Itoa(begin+pieceElements-1))
		if err != nil || len(piece.Elems) == 0 {
			return err
		}
		e.write(append([]string{"RPUSH", key}, texts(piece.Elems)...)...)
	}
}

// scan hands the elements on in pieces, which may have some twice.
func (e *exporter) scan(key, command string, write func(key string, piece []string) error) error {
	for cursor := "0"; ; {
		reply, err := e.ask(command, key, cursor, "COUNT", strconv.Itoa(pieceElements))
		if err != nil || len(reply.Elems) != 2 {
			return err
		}
		if piece := texts(reply.Elems[1].Elems); len(piece) > 0 {
			if err := write(key, piece); err != nil {
				return err
			}
		}
		cursor = reply.Elems[0].Str
		if cursor == "0" {
			return nil
		}
	}
}

// fields writes fields of a hash, and when those expire that do.
func (e *exporter) fields(key string, pairs []string) error {
	e.write(append([]string{"HSET", key}, pairs...)...)
	look := []string{"HPEXPIRETIME", key, "FIELDS", strconv.Itoa(len(pairs) / 2)}
	for i := 0; i < len(pairs); i += 2 {
		look = append(look, pairs[i])
	}
	times, err := e.ask(look...)
	if err != nil {
		return nil // servers before Redis 7.4 have no such times
	}
	for i, at := range times.Elems {
		if at.Int > 0 {
			e.write("HPEXPIREAT", key, strconv.FormatInt(at.Int, 10), "FIELDS", "1", pairs[2*i])
		}
	}
	return nil
}

// stream writes an entry in each line. A stream with groups, or without entries, is dumped.
func (e *exporter) stream(key string) error {
	groups, err := e.ask("XINFO", "GROUPS", key)
	if err != nil {
		return err
	}
	for from := "-"; len(groups.Elems) == 0; {
		piece, err := e.ask("XRANGE", key, from, "+", "COUNT", strconv.Itoa(pieceElements))
		if err != nil {
			return err
		}
		if len(piece.Elems) == 0 {
			if from == "-" {
				break
			}
			return nil
		}
		for _, entry := range piece.Elems {
			from = "(" + entry.Elems[0].Str
			e.write(append([]string{"XADD", key, entry.Elems[0].Str}, texts(entry.Elems[1].Elems)...)...)
		}
	}
	return e.dump(key)
}

func texts(values []resp.Value) (all []string) {
	for _, v := range values {
		all = append(all, v.Str)
	}
	return all
}
