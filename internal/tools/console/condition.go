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

// condition is what a visitor has seen before changing it. Another client may have changed it since.
type condition struct {
	Key  any // nil: what was seen belongs to no key, such as the configuration, which cannot be watched
	Seen []struct {
		Command []any
		Reply   []any // its strings, numbers and nulls in their order, without arrays and maps around them
	}
}

// runIf runs commands if the condition holds, and returns the answer to the request.
func (v *session) runIf(ctx context.Context, host string, db int, cond *condition, looks, changes []command) (
	[]byte, error) {
	at := redirection{host: host}
	for range redirectsMax {
		answer, to, err := v.runIfAt(ctx, at, db, cond, looks, changes)
		if to.host == "" {
			return answer, v.reason(ctx, err)
		}
		at, db = to, 0
	}
	return nil, fmt.Errorf("the nodes of the cluster do not agree where the key is, say %s", at.host)
}

// runIfAt does that at one node, which may point to another. A transaction makes sure that the key does not change
// between the look at it and the changes.
func (v *session) runIfAt(ctx context.Context, at redirection, db int, cond *condition, looks, changes []command) (
	answer []byte, to redirection, err error) {
	c, free, err := v.take(ctx, at.host, db)
	if err != nil {
		return nil, to, err
	}
	defer free()
	defer c.Close() // a transaction that was begun ends with it
	defer context.AfterFunc(ctx, func() { c.Close() })()
	defer context.AfterFunc(v.ctx, func() { c.Close() })()
	for {
		now, err := converse(c, at.prepare(looks)) // an ASKING before MULTI is for the whole transaction
		if err != nil {
			return nil, to, err
		}
		now = at.strip(now)
		if i := slices.IndexFunc(now, isRefused); i >= 0 {
			return appendTyped(nil, "unsure", now[i].Str), to, nil
		}
		if cond.Key != nil {
			to = redirected(now[0], cmp.Or(at.host, v.server.Hosts[0]))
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
			replies, err := converse(c, changes)
			return appendNamed(nil, "replies", replies), to, err
		}
		replies, err := converse(c, append(slices.Clip(changes), command{"EXEC"}))
		if err != nil {
			return nil, to, err
		}
		done := replies[len(changes)]
		switch {
		case done.Null:
			continue // the key was changed after the look, but perhaps not what the visitor has seen of it
		case isRefused(done):
			return appendTyped(nil, "unsure", done.Str), to, nil
		case !done.IsError():
			replies = done.Elems
		}
		return appendNamed(nil, "replies", replies), to, nil
	}
}

// looks are the commands that find out whether the condition holds. With a key they stand between WATCH and MULTI.
// Without a condition there are none.
func (cond *condition) looks() ([]command, error) {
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

func isRefused(r resp.Value) bool { return r.IsError() && refuses(r.Str, false) }

// holds says whether the replies are still those that were seen.
func (cond *condition) holds(now []resp.Value) bool {
	for i, s := range cond.Seen {
		if !slices.EqualFunc(leaves(now[i]), s.Reply, equals) {
			return false
		}
	}
	return true
}

// leaves are the values within arrays and maps.
func leaves(r resp.Value) (all []resp.Value) {
	switch {
	case r.Null:
	case r.Type == resp.TypeArray, r.Type == resp.TypeMap, r.Type == resp.TypeSet:
		for _, inner := range r.Elems {
			all = append(all, leaves(inner)...)
		}
		return all
	}
	return []resp.Value{r}
}

// equals compares a value with one of JavaScript, which writes some numbers in another way.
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
