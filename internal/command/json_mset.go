package command

import (
	"slices"

	"vermilion/internal/base/budget"
	"vermilion/internal/keyspace"
	"vermilion/internal/types/json"
)

// jsonAssignment is one key-path-value triple of JSON.MSET.
type jsonAssignment struct {
	value    json.Value
	maxSize  int  // upper bound on the resulting document size, in bytes
	dynamic  bool // the path may match several nodes
	deepPath bool // the path is so long that storing the value there might exceed the document's nesting limit
}

// jsonMSet implements JSON.MSET key path json [key path json ...]. If any assignment is invalid, none is applied.
func jsonMSet(c *Ctx) {
	if !c.allowPlainKeys() {
		return
	}
	if c.createsPaths() && c.msetNewPaths() {
		return
	}
	all, totalSize := make([]jsonAssignment, len(c.Keys)), 0
	for i := range all {
		var ok bool
		if all[i], ok = c.checkMSet(i); !ok {
			return
		}
		totalSize += all[i].maxSize
	}
	for _, k := range c.Keys {
		if totalSize > keyspace.PinThreshold && c.ChecksCapacity() && !c.DB.HasCapacity(k, totalSize) {
			c.Error(ErrOOM)
			return
		}
	}
	if !c.dryRunMSet(all) {
		return
	}
	// Disable the CPU and memory budget, because the command must not stop halfway. This is safe because the checks
	// above have already charged the budget for all the work.
	c.budget = nil
	for i, a := range all {
		e, changed := c.DB.Write(c.W, c.Keys[i]), false
		if json.IsRoot(c.Args[2+3*i]) {
			changed = c.storeDocument(i, e, a.value) == ""
		} else if !e.IsNil() {
			doc, _ := c.document(i, e)
			c.reportAmbiguousPath(doc, c.Args[2+3*i], true)
			changed, _ = c.setJSON(i, c.editorOf(i, e), a.value, &stringOptions{})
		}
		if changed {
			c.jsonChanged(i, "json.mset")
		}
	}
	c.OK()
}

// checkMSet validates the assignment to c.Keys[i] against the document's state before the command. If the value
// argument is missing or the value cannot be set, it replies with an error.
func (c *Ctx) checkMSet(i int) (a jsonAssignment, ok bool) {
	doc, ok := c.document(i, c.DB.Write(c.W, c.Keys[i]))
	c.budget.AllowSteps(budget.StepsPerItem)
	at, numMatches := 2+3*i, 1
	var found *json.Selection
	switch {
	case !ok:
		return a, false
	case at == len(c.Args):
		c.wrongArity()
		return a, false
	case json.IsRoot(c.Args[at]):
	case doc == nil:
		c.Error(c.missingRootError())
		return a, false
	default:
		p, ok := c.jsonPath(at)
		if !ok {
			return a, false
		}
		found = p.SelectWithin(doc, c.budget)
		defer found.Release()
		if found.Err() != nil || (len(found.Matches()) == 0 && !c.canAdd(p)) {
			return a, false
		}
		if !c.MustObey && found.IsDeep() {
			c.Error(budget.ErrDepth.Error())
			return a, false
		}
		numMatches = max(len(found.Matches()), 1)
		a.deepPath = len(c.Args[at]) >= json.MaxStoredDepth-json.MaxDepth
		a.maxSize, a.dynamic = doc.Size(), !p.IsStatic()
	}
	if at+1 == len(c.Args) {
		c.wrongArity()
		return a, false
	}
	if a.value, ok = c.jsonArg(at+1, ""); !ok || (found != nil && !found.Charge(len(a.value))) {
		return a, false
	}
	a.maxSize += len(a.value) * numMatches
	a.maxSize += a.maxSize / 4
	return a, true
}

// canAdd reports whether a new node could be created at path p, which has no matches. If not, it replies with an error.
func (c *Ctx) canAdd(p *json.Path) bool {
	parent, _, err := p.Parent()
	if err != nil {
		c.Error(err.Error())
	} else if parent == nil {
		c.Error(errJSONIndex)
	}
	return err == nil && parent != nil
}

// dryRunMSet reports whether the assignments stay within the size, depth and CPU limits when they are applied in
// sequence.
//
// checkMSet validates each assignment against the original document. That is not always enough, because a path can also
// match nodes created by an earlier assignment in the same command. If this can happen for a key, dryRunMSet tries the
// key's assignments on a copy of the document.
//
// This check must precede all modifications. Replicas enforce no limits and apply every assignment, so they would
// diverge if the master applied some assignments and skipped one that exceeds a limit.
func (c *Ctx) dryRunMSet(all []jsonAssignment) bool {
	isDeep := func(a jsonAssignment) bool { return a.deepPath }
	isDynamic := func(a jsonAssignment) bool { return a.dynamic }
	if c.budget == nil || (!slices.ContainsFunc(all, isDeep) && !slices.ContainsFunc(all[1:], isDynamic)) {
		return true
	}
	c.beginBudget()
	assigned, copies := map[string]bool{}, map[string]json.Value{}
	for i, a := range all {
		key := string(c.Keys[i].Name)
		if (a.deepPath || (a.dynamic && assigned[key])) && copies[key] == nil {
			doc, _ := c.document(i, c.DB.Peek(c.Keys[i]))
			copies[key] = slices.Clone(doc[:doc.Size()])
		}
		assigned[key] = true
	}
	for i, a := range all {
		key := string(c.Keys[i].Name)
		if copies[key] == nil {
			continue
		}
		c.budget.AllowSteps(budget.StepsPerItem)
		c.budget.AllowInput(len(a.value))
		if json.IsRoot(c.Args[2+3*i]) {
			copies[key] = slices.Clone(a.value)
			continue
		}
		doc := copies[key]
		errText := ""
		c.setJSON(i, c.editorOfCopy(i, &doc, &errText), a.value, &stringOptions{})
		if errText != "" {
			c.Error(errText)
		}
		if errText != "" || c.budget.Err() != nil {
			return false
		}
		copies[key] = doc
	}
	return true
}

// editorOfCopy returns an editor for a heap copy of the document at c.Keys[i]. If a limit is exceeded, the editor
// stores the error text in errText.
func (c *Ctx) editorOfCopy(i int, doc *json.Value, errText *string) jsonEditor {
	grow := func(size int) []byte {
		*doc = append(*doc, make([]byte, max(size-len(*doc), 0))...)
		return *doc
	}
	return func(p *json.Path, growth int) (*json.Editor, string) {
		ed := p.Edit(*doc, c.budget, grow, func(from, to int) {})
		ed, *errText = c.allowGrowth(i, *doc, ed, growth)
		return ed, *errText
	}
}
