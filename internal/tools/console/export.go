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

const exportBatch = 500 // number of elements requested per read command, and so roughly the number per output line

// exporter writes the commands that recreate keys, one per line, in the syntax of redis-cli.
type exporter struct {
	v    *session
	ctx  context.Context
	host string
	db   int
	out  bytes.Buffer
}

// export responds with the commands that recreate the requested keys.
func (a *api) export(w http.ResponseWriter, r *http.Request, v *session) {
	var q struct {
		DB   int
		Node string
		Keys []any
	}
	if !readJSON(w, r, &q) {
		return
	}
	keys, err := parseCommand(append([]any{"EXISTS"}, q.Keys...))
	if err == nil {
		err = v.checkHost(r.Context(), q.Node)
	}
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	e := &exporter{v: v, ctx: r.Context(), host: q.Node, db: q.DB}
	for _, key := range keys[1:] {
		if err := e.key(key); err != nil {
			writeError(w, http.StatusBadGateway, string(words.AppendQuoted(nil, key))+": "+err.Error())
			return
		}
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Write(e.out.Bytes())
}

// do runs a command, following cluster redirections. It returns an error reply as an error.
func (e *exporter) do(args ...string) (resp.Value, error) {
	ctx, cancel := context.WithTimeoutCause(e.ctx, commandTimeout, errCommandTimeout)
	defer cancel()
	commands := []command{args}
	replies, err := e.v.run(ctx, e.host, e.db, commands)
	if err == nil {
		err = e.v.followRedirects(ctx, e.host, e.db, commands, replies)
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

// key writes the commands for one key, or nothing if the key does not exist.
func (e *exporter) key(key string) error {
	kind, err := e.do("TYPE", key)
	if err != nil {
		return err
	}
	ttl, err := e.do("PTTL", key)
	if err != nil {
		return err
	}
	switch kind.Str {
	case "none":
		return nil
	case "string":
		err = e.singleValue(key, "SET", "GET", key)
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
		err = e.singleValue(key, "JSON.SET", "JSON.GET", key)
	default:
		err = e.dump(key)
	}
	if err == nil && ttl.Int > 0 {
		e.write("PEXPIREAT", key, strconv.FormatInt(time.Now().UnixMilli()+ttl.Int, 10))
	}
	return err
}

// singleValue exports a key whose whole value is returned by one command. readCommand is that command with its
// arguments, and writeCommand is the name of the command that recreates the value.
func (e *exporter) singleValue(key, writeCommand string, readCommand ...string) error {
	value, err := e.do(readCommand...)
	if err != nil || value.Null { // the key may have been deleted in the meantime
		return err
	}
	if writeCommand == "JSON.SET" {
		e.write(writeCommand, key, "$", value.Str)
	} else {
		e.write(writeCommand, key, value.Str)
	}
	return nil
}

// dump exports a key as a RESTORE command, for values that other commands cannot recreate exactly. Only servers that
// support the same type and RDB version can import the result.
func (e *exporter) dump(key string) error {
	value, err := e.do("DUMP", key)
	if err == nil && !value.Null {
		e.write("RESTORE", key, "0", value.Str)
	}
	return err
}

func (e *exporter) list(key string) error {
	for begin := 0; ; begin += exportBatch {
		batch, err := e.do("LRANGE", key, strconv.Itoa(begin), strconv.Itoa(begin+exportBatch-1))
		if err != nil || len(batch.Elems) == 0 {
			return err
		}
		e.write(append([]string{"RPUSH", key}, texts(batch.Elems)...)...)
	}
}

// scan iterates over the elements of a key and calls writeBatch for each batch. As with any SCAN command, elements may
// repeat.
func (e *exporter) scan(key, command string, writeBatch func(key string, batch []string) error) error {
	for cursor := "0"; ; {
		reply, err := e.do(command, key, cursor, "COUNT", strconv.Itoa(exportBatch))
		if err != nil || len(reply.Elems) != 2 {
			return err
		}
		if batch := texts(reply.Elems[1].Elems); len(batch) > 0 {
			if err := writeBatch(key, batch); err != nil {
				return err
			}
		}
		cursor = reply.Elems[0].Str
		if cursor == "0" {
			return nil
		}
	}
}

// fields writes a batch of hash fields and their expiration times.
func (e *exporter) fields(key string, pairs []string) error {
	e.write(append([]string{"HSET", key}, pairs...)...)
	readCommand := []string{"HPEXPIRETIME", key, "FIELDS", strconv.Itoa(len(pairs) / 2)}
	for i := 0; i < len(pairs); i += 2 {
		readCommand = append(readCommand, pairs[i])
	}
	times, err := e.do(readCommand...)
	if err != nil {
		return nil // ignore the error, because servers older than Redis 7.4 have no field expiration
	}
	for i, at := range times.Elems {
		if at.Int > 0 {
			e.write("HPEXPIREAT", key, strconv.FormatInt(at.Int, 10), "FIELDS", "1", pairs[2*i])
		}
	}
	return nil
}

// stream writes one XADD per entry. XADD cannot recreate an empty stream or consumer groups, so such streams are
// exported with DUMP.
func (e *exporter) stream(key string) error {
	groups, err := e.do("XINFO", "GROUPS", key)
	if err != nil {
		return err
	}
	for from := "-"; len(groups.Elems) == 0; {
		batch, err := e.do("XRANGE", key, from, "+", "COUNT", strconv.Itoa(exportBatch))
		if err != nil {
			return err
		}
		if len(batch.Elems) == 0 {
			if from == "-" {
				break
			}
			return nil
		}
		for _, entry := range batch.Elems {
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
