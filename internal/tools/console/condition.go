package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
)

// condition is the precondition of a compare-and-set: read commands, and the replies that the user saw before making a
// change.
type condition struct {
	Key  any // key to WATCH; nil for state that cannot be watched, such as the configuration
	Seen []struct {
		Command []any
		Reply   []any // the reply, flattened to its strings, numbers and nulls
	}
}

// runIf runs changes if the condition still holds, following cluster redirections. It returns the JSON response.
func (v *session) runIf(ctx context.Context, host string, db int, cond *condition, checks, changes []command) (
	[]byte, error) {
	at := redirection{host: host}
	for range maxRedirects {
		result, to, err := v.runIfAt(ctx, at, db, cond, checks, changes)
		if to.host == "" {
			return result, v.cause(ctx, err)
		}
		at, db = to, 0
	}
	return nil, fmt.Errorf("too many cluster redirections; the last one was to %s", at.host)
}

// runIfAt is one attempt of runIf at a single node, which may return a redirection. WATCH and MULTI ensure that the key
// does not change between the check and the write.
func (v *session) runIfAt(ctx context.Context, at redirection, db int, cond *condition, checks, changes []command) (
	result []byte, to redirection, err error) {
	c, release, err := v.acquire(ctx, at.host, db)
	if err != nil {
		return nil, to, err
	}
	defer release()
	defer c.Close() // also aborts an open transaction
	defer context.AfterFunc(ctx, func() { c.Close() })()
	defer context.AfterFunc(v.ctx, func() { c.Close() })()
	for {
		now, err := pipeline(c, at.prepare(checks)) // ASKING before MULTI applies to the whole transaction
		if err != nil {
			return nil, to, err
		}
		now = at.strip(now)
		if i := slices.IndexFunc(now, isDenied); i >= 0 {
			return appendTyped(nil, "unsure", now[i].Str), to, nil
		}
		if cond.Key != nil {
			to = parseRedirection(now[0], cmp.Or(at.host, v.server.Hosts[0]))
			if to.host != "" {
				return nil, to, nil
			}
			if now[0].IsError() {
				return nil, to, remote.ReplyError(now[0].Str)
			}
			now = now[1 : len(now)-1]
		}
		if !cond.holds(now) {
			return appendNamed(nil, "now", now), to, nil
		}
		if cond.Key == nil {
			replies, err := pipeline(c, changes)
			return appendNamed(nil, "replies", replies), to, err
		}
		replies, err := pipeline(c, append(slices.Clip(changes), command{"EXEC"}))
		if err != nil {
			return nil, to, err
		}
		done := replies[len(changes)]
		switch {
		case done.Null:
			continue // the key changed after the check, but the condition may still hold
		case isDenied(done):
			return appendTyped(nil, "unsure", done.Str), to, nil
		case !done.IsError():
			replies = done.Elems
		}
		return appendNamed(nil, "replies", replies), to, nil
	}
}

// checks returns the commands that evaluate the condition, between WATCH and MULTI if the condition has a key. It
// returns nil for a nil condition.
func (cond *condition) checks() ([]command, error) {
	if cond == nil {
		return nil, nil
	}
	var all [][]any
	if cond.Key != nil {
		all = append(all, []any{"WATCH", cond.Key})
	}
	for _, s := range cond.Seen {
		all = append(all, s.Command)
	}
	if cond.Key != nil {
		all = append(all, []any{"MULTI"})
	}
	return parseCommands(all)
}

func isDenied(r resp.Value) bool { return r.IsError() && isDenial(r.Str, false) }

// holds reports whether the current replies equal the replies that the user saw.
func (cond *condition) holds(now []resp.Value) bool {
	for i, s := range cond.Seen {
		if !slices.EqualFunc(flatten(now[i]), s.Reply, equals) {
			return false
		}
	}
	return true
}

// flatten returns the scalar values of a reply in order, descending into arrays, maps and sets.
func flatten(r resp.Value) (all []resp.Value) {
	switch {
	case r.Null:
	case r.Type == resp.TypeArray, r.Type == resp.TypeMap, r.Type == resp.TypeSet:
		for _, inner := range r.Elems {
			all = append(all, flatten(inner)...)
		}
		return all
	}
	return []resp.Value{r}
}

// equals compares a reply with a value sent by the page. Doubles are compared numerically, because JavaScript formats
// them differently.
func equals(r resp.Value, seen any) bool {
	if r.Null || seen == nil {
		return r.Null && seen == nil
	}
	text, err := parseCommand([]any{seen})
	if err != nil || r.IsError() {
		return false
	}
	switch r.Type {
	case resp.TypeInt:
		return strconv.FormatInt(r.Int, 10) == text[0]
	case resp.TypeDouble:
		number, err := strconv.ParseFloat(text[0], 64)
		return err == nil && number == r.Float
	}
	return r.Str == text[0]
}
