package slotmigration

import (
	"errors"
	"fmt"
	"slices"

	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/script"
)

// Clients that are redirected to the target will still call the source's functions, and the target may have missed
// them, because clients do not know of a node without slots. The source therefore sends the libraries that the target
// lacks. If the two have different versions of one, the slots stay: nothing tells which is the right one, and either
// choice would change what some clients run.

// sendLibraries copies the libraries that the target lacks. No replies may be outstanding.
func (j *Export) sendLibraries() error {
	var codes []string
	err := j.withGate(func(*keyspace.Worker) { codes = j.manager.scripts.LibraryCodes() })
	if err != nil || len(codes) == 0 {
		return err
	}
	present, err := j.targetLibraries()
	if err != nil {
		return err
	}
	// Sending the others too would be a write without keys, which the target refuses while it hands over slots.
	missing := slices.DeleteFunc(codes, func(code string) bool { return slices.Contains(present, code) })
	for _, code := range missing {
		name := script.LibraryName(code)
		if slices.ContainsFunc(present, func(other string) bool { return script.LibraryName(other) == name }) {
			return fmt.Errorf("the source and the target have different versions of the function library '%s'; "+
				"load the right one on both", name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	payload := rdb.FunctionPayload(missing, rdb.WriteOptions{})
	rejected, err := j.link.tryCall("FUNCTION", "RESTORE", string(payload), "APPEND")
	switch {
	case rejected == "":
		return err
	case j.manager.engine.InGroup():
		return fmt.Errorf("the target rejects the source's functions: %w", rejected)
	}
	// A node that gossips logs in as masteruser, who need not have the permission.
	j.manager.log.Warningf("Slot migration %s: the target rejected this node's functions: %v", j.task.ID, rejected)
	return nil
}

// targetLibraries returns the code of the target's libraries, or nothing if the target does not tell. It needs a
// connection of its own, because an import session accepts only changes.
func (j *Export) targetLibraries() ([]string, error) {
	l, err := j.manager.dial(j.ctx, j.task.Target, "target")
	if err != nil {
		return nil, err
	}
	defer l.Close()
	dump, err := l.call("FUNCTION", "DUMP")
	if _, rejected := errors.AsType[PeerError](err); rejected {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	payload, _, err := rdb.VerifyPayload([]byte(dump.Str), false)
	if err != nil {
		return nil, fmt.Errorf("read the target's functions: %w", err)
	}
	return rdb.ReadFunctions(payload)
}
