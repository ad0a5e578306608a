package console

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
)

const (
	importBatch  = 200 // commands that are sent in one go
	importErrors = 10  // after which an import gives up
	lineMax      = 4 * replyMax
)

// importable are the commands of an export. Others are refused: a file from somewhere must not do anything else.
var importable = []string{"SET", "RPUSH", "HSET", "HPEXPIREAT", "SADD", "ZADD", "XADD", "JSON.SET", "RESTORE",
	"PEXPIREAT"}

// importer runs the commands of an export. Those of a key stand together.
type importer struct {
	v       *session
	ctx     context.Context
	db      int
	replace bool // keys that exist; else they stay as they are

	key     string // of the last line
	begun   bool   // there was one
	skip    bool   // the key exists
	waiting []command

	Keys    int      `json:"keys"`    // that were made
	Skipped int      `json:"skipped"` // that exist
	Errors  []string `json:"errors"`
}

// load reads a file with an export: it is the body of the request, and what to do with it stands in the address.
func (a *api) load(w http.ResponseWriter, r *http.Request, v *session) {
	query := r.URL.Query()
	db, err := strconv.Atoi(query.Get("db"))
	if err != nil {
		fail(w, http.StatusBadRequest, "db: "+err.Error())
		return
	}
	if !v.ask(w, []command{{"IMPORT", "of a file"}}, query.Get("sure") != "") {
		return
	}
	i := &importer{v: v, ctx: r.Context(), db: db, replace: query.Get("replace") != "", Errors: []string{}}
	lines := bufio.NewScanner(r.Body)
	lines.Buffer(nil, lineMax)
	connection := http.NewResponseController(w)
	for number := 1; lines.Scan() && len(i.Errors) < importErrors; number++ {
		connection.SetReadDeadline(time.Now().Add(requestTime)) // for the next part of a file of any size
		connection.SetWriteDeadline(time.Now().Add(2 * requestTime))
		if err := i.line(lines.Text()); err != nil {
			i.Errors = append(i.Errors, fmt.Sprintf("line %d: %v", number, err))
		}
	}
	if err := errors.Join(lines.Err(), i.flush()); err != nil {
		i.Errors = append(i.Errors, err.Error())
	}
	answer(w, http.StatusOK, i)
}

func (i *importer) line(text string) error {
	args, ok := words.Strings(text)
	switch {
	case strings.HasPrefix(text, "#"):
		return nil
	case !ok:
		return errors.New("the quotes are not balanced")
	case len(args) == 0:
		return nil
	case len(args) < 3 || !slices.Contains(importable, strings.ToUpper(args[0])):
		return fmt.Errorf("%.50q is no command of an export", args[0])
	}
	if !i.begun || args[1] != i.key {
		if err := i.next(args[1]); err != nil {
			return err
		}
	}
	if i.skip {
		return nil
	}
	i.waiting = append(i.waiting, args)
	if len(i.waiting) < importBatch {
		return nil
	}
	return i.flush()
}

// next begins another key.
func (i *importer) next(key string) error {
	if err := i.flush(); err != nil {
		return err
	}
	i.key, i.begun, i.skip = key, true, true
	found, err := i.run([]command{{"EXISTS", key}})
	if err != nil {
		return err
	}
	i.skip = found[0].Int > 0 && !i.replace
	switch {
	case i.skip:
		i.Skipped++
		return nil
	case found[0].Int > 0:
		i.waiting = append(i.waiting, command{"UNLINK", key})
	}
	i.Keys++
	return nil
}

func (i *importer) flush() error {
	if len(i.waiting) == 0 {
		return nil
	}
	commands := i.waiting
	i.waiting = nil
	_, err := i.run(commands)
	return err
}

// run returns the replies, or the first of them that is an error.
func (i *importer) run(commands []command) ([]resp.Value, error) {
	ctx, cancel := context.WithTimeoutCause(i.ctx, patience, errImpatient)
	defer cancel()
	replies, err := i.v.run(ctx, "", i.db, commands)
	if err == nil {
		err = i.v.follow(ctx, "", commands, replies)
	}
	for n, r := range replies {
		if err == nil && r.IsError() {
			err = fmt.Errorf("%s %.50q: %s", commands[n][0], i.key, r.Str)
		}
	}
	return replies, err
}
