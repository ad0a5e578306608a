package console

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
)

const (
	importBatch      = 200     // lines per pipeline
	importBatchBytes = 1 << 20 // a pipeline also ends at this size
	maxImportErrors  = 10      // further failed keys are only counted
	maxImportLine    = 2 << 30 // a value of 512 MB with an escape for every byte

	longestImport = time.Hour // of one key; a later deadline cannot explain why something of it is missing
)

// importable lists the commands that an export contains, or has contained in earlier releases. All others are rejected,
// so that an untrusted file can only write keys.
var importable = []string{"SET", "RPUSH", "HSET", "HPEXPIREAT", "SADD", "ZADD", "XADD", "JSON.SET", "RESTORE",
	"PEXPIREAT"}

// sizeCommands maps the commands that add elements to the ones that count them.
var sizeCommands = map[string]string{"RPUSH": "LLEN", "HSET": "HLEN", "SADD": "SCARD", "ZADD": "ZCARD", "XADD": "XLEN"}

// importer runs the commands of an export file, so that each key is either written whole or left as it was.
//
// A RESTORE with ABSTTL does that by itself. Any other key is built under a temporary name, and renamed if all its
// commands have succeeded and it still has their elements, which eviction or a failover may have taken. A transaction
// would not do, because it goes on after a command has failed.
type importer struct {
	v       *session
	ctx     context.Context
	db      int
	replace bool // overwrite existing keys instead of skipping them

	seen    map[string]bool // the keys that have begun
	open    []*importedKey  // the keys that are not counted yet; the last one may have more lines
	pending []importStep
	size    int // bytes of the lines since the last flush

	Keys    int      `json:"keys"`    // keys written
	Skipped int      `json:"skipped"` // existing keys that were left unchanged
	Expired int      `json:"expired"` // keys that were left out because their deadline has passed
	Failed  int      `json:"failed"`  // keys that were left as they were because of an error
	Errors  []string `json:"errors"`
}

type importedKey struct {
	name    string
	temp    string // the temporary name, if there is one
	line    int    // the first line
	counter *int   // the importer's counter for the key's outcome; nil until that is known

	mayExpire   bool   // it or its elements may expire before it is renamed
	sizeCommand string // counts its elements; set if more than one line adds them
	minSize     int64  // the elements that its lines have added, without those that may expire
}

type importStep struct {
	key  *importedKey
	line int
	args command
}

// importFile imports the export file in the request body. The options are in the URL's query.
func (a *api) importFile(w http.ResponseWriter, r *http.Request, v *session) {
	query := r.URL.Query()
	db, err := strconv.Atoi(query.Get("db"))
	if err != nil {
		writeError(w, http.StatusBadRequest, "db: "+err.Error())
		return
	}
	// A browser that is still sending gets a connection error instead of the response.
	drain := func() { _, _ = io.Copy(io.Discard, r.Body) }
	if !v.allowWrite(w, []command{{"IMPORT", "of a file"}}, query.Get("sure") != "") {
		drain()
		return
	}
	// If the page goes away, reading fails. The commands go on, so that no temporary key stays behind.
	i := &importer{v: v, ctx: context.WithoutCancel(r.Context()), db: db, replace: query.Get("replace") != "",
		seen: map[string]bool{}, Errors: []string{}}
	if err := i.read(r.Body, http.NewResponseController(w)); err != nil {
		i.Errors = append(i.Errors, "The import stopped: "+err.Error())
		i.close(i.open)
		drain()
	}
	writeJSON(w, http.StatusOK, i)
}

// read imports a file. It stops at a line that it cannot parse, because that line could belong to the key before it or
// to the key after it.
func (i *importer) read(file io.Reader, connection *http.ResponseController) error {
	limited := &io.LimitedReader{R: textfile.NewReader(file)}
	lines := bufio.NewReader(limited) // a Scanner takes quadratic time for a long line
	for number := 1; ; number++ {
		// the limits are renewed for each line, so that a file can have any size
		limited.N = maxImportLine
		connection.SetReadDeadline(time.Now().Add(transferTimeout))
		connection.SetWriteDeadline(time.Now().Add(2 * transferTimeout))
		text, err := lines.ReadString('\n')
		isEnd := errors.Is(err, io.EOF)
		var args command
		if limited.N == 0 {
			err = fmt.Errorf("line %d is too long", number)
		} else if err == nil || isEnd {
			args, err = parseImportLine(text, number)
		}
		if len(args) > 0 {
			i.add(args, number)
		}
		if i.size += len(text); err != nil || isEnd || number%importBatch == 0 || i.size >= importBatchBytes {
			if err := errors.Join(err, i.flush(isEnd && err == nil)); err != nil || isEnd {
				return err
			}
		}
	}
}

// parseImportLine returns the command of a line, or nil if it has none.
func parseImportLine(text string, number int) (command, error) {
	if err := textfile.CheckLine(text, number); err != nil || strings.HasPrefix(strings.TrimLeft(text, " \t"), "#") {
		return nil, err
	}
	args, ok := words.Strings(text)
	switch {
	case !ok:
		return nil, fmt.Errorf("line %d: unbalanced quotes%s", number, textfile.Hint(text))
	case len(args) == 0:
		return nil, nil
	case len(args) < 3 || !command(args).isOneOf(importable):
		return nil, fmt.Errorf("line %d: command %.50q is not allowed in an import, or is incomplete%s", number,
			args[0], textfile.Hint(text))
	}
	args[0] = strings.ToUpper(args[0])
	if !strings.HasSuffix(text, "\n") && !isWhole(args) {
		return nil, fmt.Errorf("line %d: it does not end with a line break, so the file may be cut off", number)
	}
	return args, nil
}

// isWhole reports whether a command writes a key with its deadline, and with a checksum.
func isWhole(args command) bool {
	return args[0] == "RESTORE" && len(args) > 4 && strings.EqualFold(args[4], "ABSTTL")
}

// add queues the command of a line.
func (i *importer) add(args command, line int) {
	if n := len(i.open); n == 0 || isWhole(args) || i.open[n-1].name != args[1] || i.open[n-1].temp == "" {
		k := &importedKey{name: args[1], line: line}
		if !isWhole(args) {
			k.temp = temporaryName(k.name)
		}
		if i.seen[k.name] {
			i.fail(k, line, "left out, because earlier lines that are not adjacent have the same key")
		}
		i.seen[k.name], i.open = true, append(i.open, k)
	}
	k := i.open[len(i.open)-1]
	if line > k.line {
		k.sizeCommand = cmp.Or(sizeCommands[args[0]], k.sizeCommand)
	}
	if at, err := strconv.ParseInt(args[2], 10, 64); err == nil && at <= time.Now().Add(longestImport).UnixMilli() {
		switch {
		case args[0] == "HPEXPIREAT":
			k.mayExpire, k.minSize = true, k.minSize-int64(len(args)-5)
		case args[0] == "PEXPIREAT" || (isWhole(args) && at > 0):
			k.mayExpire = true
			// With a deadline in the past, the command would succeed and delete the key that is there now.
			if at <= time.Now().UnixMilli() {
				k.counter = cmp.Or(k.counter, &i.Expired)
			}
		}
	}
	if args[0] == "RESTORE" && len(args) > 3 && hasOnlyExpiredElements(args[3]) { // likewise
		k.counter = cmp.Or(k.counter, &i.Expired)
	}
	if k.temp != "" {
		args[1] = k.temp
	} else if i.replace {
		args = append(args, "REPLACE")
	}
	if k.counter == nil {
		i.pending = append(i.pending, importStep{k, line, args})
	}
}

// temporaryName returns an unused name that has the hash slot of key. It begins with key, so that the same ACL
// patterns usually cover it.
func temporaryName(key string) string {
	prefix := key + ":importing:" + rand.Text()[:12]
	name := prefix + "{" + key + "}"
	for n, slot := 0, crc.Slot([]byte(key)); crc.Slot([]byte(name)) != slot; n++ { // key is empty or has stray braces
		name = prefix + strconv.Itoa(n)
	}
	return name
}

// flush runs the pending commands, and then renames and counts the keys that are complete.
func (i *importer) flush(isEnd bool) error {
	i.size = 0
	if err := i.runPending(); err != nil {
		return err
	}
	complete := i.open
	if n := len(complete); !isEnd && n > 0 && complete[n-1].temp != "" {
		complete = complete[:n-1]
	}
	for _, k := range complete {
		if k.counter == nil && k.sizeCommand != "" {
			i.pending = append(i.pending, importStep{k, k.line, command{k.sizeCommand, k.temp}})
		}
	}
	if err := i.runPending(); err != nil {
		return err
	}
	rename := "RENAMENX"
	if i.replace {
		rename = "RENAME"
	}
	for _, k := range complete {
		if k.counter == nil {
			i.pending = append(i.pending, importStep{k, k.line, command{rename, k.temp, k.name}})
		}
	}
	if err := i.runPending(); err != nil {
		return err
	}
	i.close(complete)
	i.open = i.open[len(complete):]
	return nil
}

const lostText = "the server has lost elements of it during the import, as by eviction or a failover"

// runPending runs the pending commands and records the outcomes that their replies decide.
func (i *importer) runPending() error {
	steps := i.pending
	i.pending = nil
	if len(steps) == 0 {
		return nil
	}
	var commands []command
	for _, s := range steps {
		commands = append(commands, s.args)
	}
	replies, err := i.v.runAnywhere(i.ctx, "", i.db, commands)
	if err != nil {
		return fmt.Errorf("%w; the keys from line %d on are not counted, but each is either imported or unchanged",
			err, i.open[0].line)
	}
	for n, s := range steps {
		r, k := replies[n], s.key
		isLast := k.temp == "" || strings.HasPrefix(s.args[0], "RENAME")
		switch {
		case k.counter != nil:
		case isLast && (strings.HasPrefix(r.Str, "BUSYKEY ") || (r.Type == resp.TypeInt && r.Int == 0)):
			k.counter = &i.Skipped
		case isLast && r.Str == "ERR no such key" && k.mayExpire:
			k.counter = &i.Expired
		case isLast && r.Str == "ERR no such key":
			i.fail(k, s.line, lostText)
		case r.IsError():
			i.fail(k, s.line, r.Str)
		case isLast:
			k.counter = &i.Keys
		case s.args[0] == k.sizeCommand && r.Int > 0 && r.Int < k.minSize: // the renaming finds out about 0
			i.fail(k, s.line, lostText)
		case s.args[0] == "RPUSH": // replies with the length
			k.minSize += int64(len(s.args) - 2)
		case s.args[0] == "XADD":
			k.minSize++
		case sizeCommands[s.args[0]] != "":
			k.minSize += r.Int
		}
	}
	return nil
}

// close counts the keys whose outcome is known, and deletes the temporary keys that were not renamed.
func (i *importer) close(keys []*importedKey) {
	var unlinks []command
	for _, k := range keys {
		if k.counter != nil {
			*k.counter++
		}
		if k.temp != "" && k.counter != &i.Keys {
			unlinks = append(unlinks, command{"UNLINK", k.temp})
		}
	}
	if len(unlinks) == 0 {
		return
	}
	replies, err := i.v.runAnywhere(i.ctx, "", i.db, unlinks)
	if err != nil || slices.ContainsFunc(replies, func(r resp.Value) bool { return r.IsError() }) {
		i.report(fmt.Sprintf("Temporary keys such as %.200q may be left", unlinks[0][1]))
	}
}

func (i *importer) fail(k *importedKey, line int, reason string) {
	k.counter = &i.Failed
	i.report(fmt.Sprintf("line %d: %.50q: %s", line, k.name, reason))
}

func (i *importer) report(text string) {
	if len(i.Errors) < maxImportErrors {
		i.Errors = append(i.Errors, text)
	}
}
