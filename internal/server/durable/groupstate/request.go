package groupstate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"vermilion/internal/acl"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/protocol/replication"
)

// A Request is an operator's order to give the group the users, settings and labels of a node's files.
type Request struct {
	*Files
	// Items restricts the request. Without any, it covers everything, but fails rather than change an existing user,
	// role or requirepass. An item is a parameter's name, "user:NAME", "role:NAME", "label:NAME", allUsers or
	// allSettings. "label:NAME=VALUE" also makes the request fail unless the files have that value, so that a tool
	// applies no other revision of the files than it means to.
	Items []string
}

const (
	userPrefix  = "user:"
	rolePrefix  = "role:"
	labelPrefix = "label:"

	allUsers    = "users"    // all users and roles, and requirepass
	allSettings = "settings" // all other parameters of the group
)

// RescueUser is the user that RescueRequest creates.
const RescueUser = "rescue"

// RescueRequest returns the request that gives RescueUser a password and all permissions, and changes nothing else.
func (st *State) RescueRequest(password string) Request {
	users := acl.NewUsers(st.engine.BuiltinCommands(), true)
	users.SetPassword(password)
	rescue := access{users: definitions{RescueUser: users.Default().Definition()}}
	return Request{Files: &Files{access: rescue}, Items: []string{userPrefix + RescueUser}}
}

// SetLocalRescue gives this node alone the user of RescueRequest, for when the group has no leader to ask. An empty
// password undoes that. The gate must be held exclusively.
func (st *State) SetLocalRescue(password string) {
	rules := st.users.group.users[RescueUser]
	if password != "" {
		rules = st.RescueRequest(password).access.users[RescueUser]
	} else if st.users.enforced == fromCheckpoint {
		rules = st.users.checkpoint.Load().users[RescueUser]
	}
	if !slices.Equal(rules, userRules(st.engine.Users, RescueUser)) {
		st.users.define(access{users: definitions{RescueUser: rules}})
	}
}

// Encode returns the form in which a follower sends the request to the leader.
func (r Request) Encode() []byte {
	e := r.access.encode(nil)
	e = r.settings.encode(e)
	e.text(r.labels.String())
	e.list(r.Items)
	return e
}

// DecodeRequest is the inverse of Request.Encode.
func DecodeRequest(data []byte) (Request, error) {
	r := Request{Files: &Files{}}
	err := decode(data, func(d *decoder) {
		r.access.decode(d)
		r.settings.decode(d)
		r.labels = d.labels()
		r.Items = d.list()
	})
	return r, err
}

// plan is the change that a Request asks for.
type plan struct {
	access   access
	settings parameters
	labels   config.Labels // all that the group has afterwards
}

func (st *State) plan(r Request) (plan, error) {
	p := plan{st.users.group.changeTo(r.access), st.settings.changeTo(r.settings), r.labels}
	selected := map[string]bool{}
	for _, item := range r.Items {
		name, err := st.resolveItem(item, r.Files)
		if err != nil {
			return plan{}, err
		}
		selected[name] = true
	}
	// A cutover has closed the group, of which the files know nothing. Stale clients must not write to it again.
	if st.engine.Cfg.MinReplicasToWrite >= replication.ClosedToWrites && !selected["min-replicas-to-write"] {
		delete(p.settings, "min-replicas-to-write")
		delete(p.settings, "min-replicas-max-lag")
	}
	if len(r.Items) == 0 {
		return p, nil
	}
	if !selected[allSettings] {
		maps.DeleteFunc(p.settings, func(name, _ string) bool { return !selected[name] })
	}
	if !selected[allUsers] {
		if err := st.restrictAccess(&p.access, selected); err != nil {
			return plan{}, err
		}
	}
	var err error
	p.labels, err = st.selectLabels(r.labels, selected)
	return p, err
}

// resolveItem checks an item of a Request. It returns the item with a parameter's main name, and without a value.
func (st *State) resolveItem(item string, files *Files) (string, error) {
	if parameter := config.Lookup(item); parameter != nil && parameter.Flags.Has(config.Group) {
		return parameter.Name, nil
	}
	if keyword := strings.ToLower(item); keyword == allUsers || keyword == allSettings {
		return keyword, nil
	}
	if st.users.group.defines(item) || files.access.defines(item) {
		return item, nil
	}
	label, isLabel := strings.CutPrefix(item, labelPrefix)
	name, value, hasValue := strings.Cut(label, "=")
	inFiles, isInFiles := files.labels[name]
	_, isInGroup := st.Labels()[name]
	switch {
	case isLabel && hasValue && (!isInFiles || inFiles != value):
		return "", fmt.Errorf("this node's files do not have the label %.130q", label)
	case isLabel && (isInFiles || isInGroup):
		return labelPrefix + name, nil
	}
	return "", fmt.Errorf("%.64q is no setting of the group, user:NAME, role:NAME, label:NAME, users or settings", item)
}

// restrictAccess removes from a change what is not selected.
func (st *State) restrictAccess(change *access, selected map[string]bool) error {
	group := &st.users.group
	maps.DeleteFunc(change.users, func(name string, _ []string) bool { return !selected[userPrefix+name] })
	maps.DeleteFunc(change.roles, func(name string, _ []string) bool { return !selected[rolePrefix+name] })
	if !selected[passwordParameter] {
		change.password = group.password
	} else if !selected[userPrefix+acl.DefaultName] && change.password != group.password {
		// As with CONFIG SET, the default user gets the password and keeps its permissions.
		users, err := st.build(group.access)
		if err != nil {
			return err
		}
		users.SetPassword(change.password)
		change.users[acl.DefaultName] = users.Default().Definition()
	}
	return nil
}

// selectLabels returns the selected labels of the files, and the group's other labels. It fails if they are too many.
func (st *State) selectLabels(inFiles config.Labels, selected map[string]bool) (config.Labels, error) {
	kept, copied := maps.Clone(st.Labels()), maps.Clone(inFiles)
	maps.DeleteFunc(kept, func(name, _ string) bool { return selected[labelPrefix+name] })
	maps.DeleteFunc(copied, func(name, _ string) bool { return !selected[labelPrefix+name] })
	return config.ParseLabels(kept.String() + " " + copied.String())
}

// build creates the users of an access apart from the server's. It fails if a rule is invalid or names a missing role.
func (st *State) build(a access) (*acl.Users, error) {
	users := acl.NewUsers(st.engine.BuiltinCommands(), false)
	for name, rules := range a.roles {
		if err := users.DefineRole(name, rules); err != nil {
			return nil, fmt.Errorf("role %s: %w", name, err)
		}
	}
	for name, rules := range a.users {
		if err := users.DefineUser(name, rules); err != nil {
			return nil, fmt.Errorf("user %s: %w", name, err)
		}
	}
	return users, nil
}

// checkAccess returns an error if a change is invalid, or would leave requirepass without the effect that it suggests.
func (st *State) checkAccess(change access) error {
	result := st.users.group.clone()
	result.update(change)
	users, err := st.build(result)
	if err != nil || change.password == "" {
		return err
	}
	isNew := change.password != st.users.group.password
	isOpened := (isNew || change.users[acl.DefaultName] != nil) && users.Default().AllowsAnonymous()
	if isOpened || (isNew && !users.Default().Accepts([]byte(change.password))) {
		return errors.New("the aclfile or the line 'user default' overrides requirepass; make them agree, or send " +
			"RAFT APPLY requirepass")
	}
	return nil
}

// defines reports whether an item of a Request names one of the users or roles.
func (a *access) defines(item string) bool {
	user, isUser := strings.CutPrefix(item, userPrefix)
	role, isRole := strings.CutPrefix(item, rolePrefix)
	return (isUser && a.users[user] != nil) || (isRole && a.roles[role] != nil)
}

// describe returns one line for each item that a plan changes, without passwords.
func (st *State) describe(p plan) (lines []string) {
	group := &st.users.group
	add := func(item string, exists, remains bool) {
		switch {
		case !exists:
			lines = append(lines, "add "+item)
		case !remains:
			lines = append(lines, "delete "+item)
		default:
			lines = append(lines, "change "+item)
		}
	}
	for name, rules := range p.access.users {
		item := userPrefix + name
		if slices.Contains(rules, "on") && slices.Contains(rules, "nopass") {
			item += " (will need no password)"
		}
		add(item, group.users[name] != nil, rules != nil)
	}
	for name, rules := range p.access.roles {
		add(rolePrefix+name, group.roles[name] != nil, rules != nil)
	}
	if p.access.password != group.password {
		add(passwordParameter, group.password != "", p.access.password != "")
	}
	for name, value := range p.labels {
		if old, exists := st.Labels()[name]; old != value {
			add(labelPrefix+name+"="+value, exists, true)
		}
	}
	for name := range st.Labels() {
		if _, remains := p.labels[name]; !remains {
			add(labelPrefix+name, true, false)
		}
	}
	current := st.settings.effective()
	for name, value := range p.settings {
		lines = append(lines, fmt.Sprintf("change %s from '%s' to '%s'", name, current[name], value))
	}
	slices.Sort(lines)
	return lines
}

// Preview describes what a request would change, as of this node's place in the log. The caller must be inside the
// gate.
func (st *State) Preview(r Request) (changes []string, err error) {
	p, err := st.plan(r)
	if err != nil {
		return nil, err
	}
	return st.describe(p), nil
}

// Execute carries out a request on the leader, entirely or not at all. It returns the result of Preview once the
// changes have committed. The caller must be outside the gate.
func (st *State) Execute(ctx context.Context, r Request) (changes []string, err error) {
	err = st.Commit(ctx, func(w *keyspace.Worker) error {
		if !leads(st.engine) {
			return raftgroup.ErrNotLeader
		}
		p, err := st.plan(r)
		if err != nil {
			return err
		}
		if len(r.Items) == 0 {
			if err := st.checkOnlyAdds(p.access); err != nil {
				return err
			}
		}
		changes = st.describe(p)
		return st.proposePlan(w, p)
	})
	return changes, err
}

// checkOnlyAdds returns an error if a change affects requirepass, or a user or role that exists. The files of one node,
// above all of a new one, often lack what commands have given its group or its whole cluster.
func (st *State) checkOnlyAdds(change access) error {
	group := &st.users.group
	change = change.clone()
	maps.DeleteFunc(change.users, func(name string, _ []string) bool { return group.users[name] == nil })
	maps.DeleteFunc(change.roles, func(name string, _ []string) bool { return group.roles[name] == nil })
	changes := st.describe(plan{access: change, labels: st.Labels()})
	if len(changes) == 0 {
		return nil
	}
	return fmt.Errorf("existing users change only if you name them, so choose items such as 'settings' or 'users'; "+
		"this node's files would %.180s", strings.Join(changes, ", "))
}

func (st *State) proposePlan(w *keyspace.Worker, p plan) error {
	if err := st.checkAccess(p.access); err != nil {
		return err
	}
	if err := st.changeSettings(w, p.settings); err != nil { // nothing can fail after this
		return err
	}
	return errors.Join(st.proposeAccess(w, p.access), st.proposeLabels(w, p.labels))
}

// changeSettings gives the group all of the values, or none.
func (st *State) changeSettings(w *keyspace.Worker, values parameters) error {
	var pairs []config.Pair
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if !isSetting(config.Lookup(name)) {
			return fmt.Errorf("setting %s on the leader: %w", name, errNoSetting)
		}
		pairs = append(pairs, config.Pair{Name: name, Value: values[name]})
	}
	err := st.engine.Cfg.Set(pairs, config.SetOptions{})
	if err != nil { // the valid range of a parameter may depend on a later one
		slices.Reverse(pairs)
		err = st.engine.Cfg.Set(pairs, config.SetOptions{})
	}
	if err != nil {
		return errors.New(strings.TrimPrefix(err.Error(), "ERR "))
	}
	isPlanned := func(name string) bool {
		_, ok := values[name]
		return ok
	}
	return st.proposeSettings(w, isPlanned)
}
