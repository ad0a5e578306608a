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

	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
)

const (
	importBatch     = 200 // commands per pipeline
	maxImportErrors = 10  // the import stops after this many errors
	maxImportLine   = 4 * maxReplyBytes
)

// importable lists the commands that an export can contain. All others are rejected, so that an untrusted file can only
// write keys.
var importable = []string{"SET", "RPUSH", "HSET", "HPEXPIREAT", "SADD", "ZADD", "XADD", "JSON.SET", "RESTORE",
	"PEXPIREAT"}

// importer runs the commands of an export file. The commands for one key must be consecutive.
type importer struct {
	v       *session
	ctx     context.Context
	db      int
	replace bool // overwrite existing keys instead of skipping them

	key     string // key of the previous line
	hasKey  bool   // false until the first key has been read
	skip    bool   // skip the remaining commands for the current key
	pending []command

	Keys    int      `json:"keys"`    // keys written
	Skipped int      `json:"skipped"` // existing keys that were left unchanged
	Errors  []string `json:"errors"`
}

// importFile imports the export file in the request body. The options are in the URL's query.
func (a *api) importFile(w http.ResponseWriter, r *http.Request, v *session) {
	query := r.URL.Query()
	db, err := strconv.Atoi(query.Get("db"))
	if err != nil {
		writeError(w, http.StatusBadRequest, "db: "+err.Error())
		return
	}
	if !v.allowWrite(w, []command{{"IMPORT", "of a file"}}, query.Get("sure") != "") {
		return
	}
	i := &importer{v: v, ctx: r.Context(), db: db, replace: query.Get("replace") != "", Errors: []string{}}
	lines := bufio.NewScanner(textfile.NewReader(r.Body))
	lines.Buffer(nil, maxImportLine)
	connection := http.NewResponseController(w)
	for number := 1; lines.Scan() && len(i.Errors) < maxImportErrors; number++ {
		// the deadlines are renewed for each line, so that a large file does not time out
		connection.SetReadDeadline(time.Now().Add(transferTimeout))
		connection.SetWriteDeadline(time.Now().Add(2 * transferTimeout))
		if err := textfile.CheckLine(lines.Text(), number); err != nil {
			i.Errors = append(i.Errors, err.Error())
			break
		}
		if err := i.line(strings.TrimLeft(lines.Text(), " \t")); err != nil {
			i.Errors = append(i.Errors, fmt.Sprintf("line %d: %v", number, err))
		}
	}
	if err := errors.Join(lines.Err(), i.flush()); err != nil {
		i.Errors = append(i.Errors, err.Error())
	}
	writeJSON(w, http.StatusOK, i)
}

// line processes one line of the file.
func (i *importer) line(text string) error {
	args, ok := words.Strings(text)
	switch {
	case strings.HasPrefix(text, "#"):
		return nil
	case !ok:
		return errors.New("unbalanced quotes")
	case len(args) == 0:
		return nil
	case len(args) < 3 || !slices.Contains(importable, strings.ToUpper(args[0])):
		return fmt.Errorf("command %.50q is not allowed in an import", args[0])
	}
	if !i.hasKey || args[1] != i.key {
		if err := i.startKey(args[1]); err != nil {
			return err
		}
	}
	if i.skip {
		return nil
	}
	i.pending = append(i.pending, args)
	if len(i.pending) < importBatch {
		return nil
	}
	return i.flush()
}

// startKey flushes the commands of the previous key and decides whether to skip or replace the new key.
func (i *importer) startKey(key string) error {
	if err := i.flush(); err != nil {
		return err
	}
	i.key = key
	i.hasKey = true
	i.skip = true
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
		i.pending = append(i.pending, command{"UNLINK", key})
	}
	i.Keys++
	return nil
}

func (i *importer) flush() error {
	if len(i.pending) == 0 {
		return nil
	}
	commands := i.pending
	i.pending = nil
	_, err := i.run(commands)
	return err
}

// run runs commands and returns their replies. It returns the first error reply as an error.
func (i *importer) run(commands []command) ([]resp.Value, error) {
	ctx, cancel := context.WithTimeoutCause(i.ctx, commandTimeout, errCommandTimeout)
	defer cancel()
	replies, err := i.v.run(ctx, "", i.db, commands)
	if err == nil {
		err = i.v.followRedirects(ctx, "", i.db, commands, replies)
	}
	for n, r := range replies {
		if err == nil && r.IsError() {
			err = fmt.Errorf("%s %.50q: %s", commands[n][0], i.key, r.Str)
		}
	}
	return replies, err
}
