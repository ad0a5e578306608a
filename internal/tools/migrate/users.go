package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// accounts holds the ACL users and roles of a server: the words that follow each name in ACL LIST.
type accounts struct {
	users, roles map[string][]string
	disputed     map[string]bool // those that the masters define differently, as "user NAME" or "role NAME"
}

const defaultUser = "default"

// accounts returns the users and roles of all masters. Each node of a Redis Cluster has its own.
func (c *client) accounts() (accounts, error) {
	all := accounts{map[string][]string{}, map[string][]string{}, map[string]bool{}}
	for _, host := range c.masters() {
		list, err := c.runOn(host, 0, "ACL", "LIST")
		if err != nil {
			return all, fmt.Errorf("ACL LIST: %w", err)
		}
		for _, line := range list.Elems {
			switch words := strings.Split(line.Str, " "); {
			case len(words) < 2:
			case words[0] == "user":
				all.add(all.users, words)
			case words[0] == "role":
				all.add(all.roles, words)
			}
		}
	}
	return all, nil
}

// add puts a line of ACL LIST into a.users or a.roles.
func (a accounts) add(to map[string][]string, words []string) {
	name, rules := words[1], words[2:]
	if earlier, exists := to[name]; exists && !slices.Equal(earlier, rules) {
		a.disputed[words[0]+" "+name] = true
	}
	to[name] = rules
}

// checkUndisputed returns an error if the masters disagree about a user or one of its roles. Any choice could bring
// back a revoked password or right.
func (a accounts) checkUndisputed(user string) error {
	isDisputed := a.disputed["user "+user]
	for _, rule := range a.users[user] {
		if names, ok := strings.CutPrefix(rule, "role="); ok {
			for name := range strings.SplitSeq(names, ",") {
				isDisputed = isDisputed || a.disputed["role "+name]
			}
		}
	}
	if isDisputed {
		return errors.New("the masters of the source define it differently; give it the same rules on each")
	}
	return nil
}

// loginOf returns what decides whether a user can log in.
func loginOf(rules []string) []string {
	return slices.Sorted(slices.Values(slices.DeleteFunc(slices.Clone(rules), func(rule string) bool {
		return rule != "on" && rule != "nopass" && !strings.HasPrefix(rule, "#")
	})))
}

// checkUsers reports how the users of the target will differ from the source's. With --users, it also checks that they
// can be copied. It changes nothing.
func (m *migration) checkUsers(to *client) error {
	if m.Users {
		plan, err := m.planUsers(to)
		for _, name := range slices.Sorted(maps.Keys(plan.rejected)) {
			err = errors.Join(err, fmt.Errorf("the user %.100q cannot be copied: %w", name, plan.rejected[name]))
		}
		if err == nil {
			m.report.logf("%d users will be copied at the end", len(plan.users))
		}
		return err
	}
	want, err := m.source.accounts()
	got, targetErr := to.accounts()
	if err := cmp.Or(err, targetErr); isRefusal(err) {
		return nil // this login may not list the users, so none are copied
	} else if err != nil {
		return err
	}
	var differing []string
	for _, name := range slices.Sorted(maps.Keys(want.users)) {
		if rules, exists := got.users[name]; !exists || !slices.Equal(loginOf(rules), loginOf(want.users[name])) {
			differing = append(differing, name)
		}
	}
	if len(differing) > 0 {
		m.report.warn("the target lacks these users, or has other passwords for them: %.1000s. --users copies them",
			strings.Join(differing, ", "))
	}
	return nil
}

// A userPlan holds the users and roles to be copied, with rules that the target accepts.
type userPlan struct {
	accounts
	rejected map[string]error
}

// planUsers reads the users of the source, and adapts them to the target.
func (m *migration) planUsers(to *client) (plan userPlan, err error) {
	want, err := m.source.accounts()
	if err != nil {
		return plan, fmt.Errorf("--users: source: %w", err)
	}
	got, err := to.accounts()
	if err != nil {
		return plan, fmt.Errorf("--users: target: %w", err)
	}
	if err := to.checkRules(nil); err != nil {
		return plan, fmt.Errorf("--users: target: ACL SETUSER: %w", err)
	}
	plan = userPlan{accounts{users: map[string][]string{}}, map[string]error{}}
	if to.vermilion {
		plan.roles = maps.Clone(want.roles)
		maps.DeleteFunc(plan.roles, func(name string, _ []string) bool {
			if want.disputed["role "+name] {
				m.report.once(m.report.warn, "the role %.100q is not copied: the masters define it differently", name)
			}
			return want.disputed["role "+name]
		})
	}
	replicas, err := to.replicas()
	// Other servers may log in as the default user, and a password that the target has is its administrator's.
	isUnprotected := slices.Contains(got.users[defaultUser], "nopass") && len(replicas) == 0 && !to.isCluster() &&
		!m.To.FailsOver()
	lacking := map[string]bool{}
	for name, rules := range want.users {
		if (name == defaultUser && !isUnprotected) || (name != defaultUser && name == m.To.User) {
			if !slices.Equal(loginOf(rules), loginOf(got.users[name])) {
				m.report.once(m.report.warn, "the target keeps its own user %.100q, whose passwords differ", name)
			}
			continue
		}
		if rejection := want.checkUndisputed(name); rejection != nil {
			plan.rejected[name] = rejection
		} else if rules, rejection := to.adaptRules(rules, want.roles, lacking); rejection != nil {
			plan.rejected[name] = rejection
		} else {
			plan.users[name] = rules
		}
	}
	maps.DeleteFunc(lacking, func(rule string, lacks bool) bool { return !lacks || slices.Contains(inertRules, rule) })
	if len(lacking) > 0 {
		m.report.once(m.report.warn, "the users lose these rules, which the target lacks: %.1000s",
			strings.Join(slices.Sorted(maps.Keys(lacking)), " "))
	}
	maps.DeleteFunc(got.users, func(name string, _ []string) bool {
		return want.users[name] != nil || name == m.To.User
	})
	if len(got.users) > 0 {
		m.report.once(m.report.warn, "the target keeps these users, which the source lacks: %.1000s. Delete them with "+
			"ACL DELUSER if they are obsolete", strings.Join(slices.Sorted(maps.Keys(got.users)), ", "))
	}
	return plan, err
}

// inertRules restrict nothing, but not every server knows them.
var inertRules = []string{"alldbs", "sanitize-payload", "skip-sanitize-payload"}

// adaptRules returns rules that give a user the same rights in the target. It leaves out limits, and commands that the
// target does not have. lacking records for each such rule whether the target lacks it.
func (c *client) adaptRules(rules []string, roles map[string][]string, lacking map[string]bool) ([]string, error) {
	var adapted, ofRoles []string
	for _, rule := range rules {
		if names, ok := strings.CutPrefix(rule, "role="); !ok {
			adapted = append(adapted, rule)
		} else if c.vermilion {
			ofRoles = append(ofRoles, rule) // it cannot be checked before the roles exist
		} else {
			for name := range strings.SplitSeq(names, ",") {
				ofRoles = append(ofRoles, asSelectors(roles[name])...)
			}
		}
	}
	if !c.vermilion {
		adapted, ofRoles = append(adapted, ofRoles...), nil
	}
	for i, word := range adapted {
		rule := strings.Trim(word, "()")
		isOptional := strings.HasPrefix(rule, "+") || strings.HasPrefix(rule, "-") || strings.HasPrefix(rule, "max-") ||
			slices.Contains(inertRules, rule)
		if _, isKnown := lacking[rule]; isOptional && !isKnown {
			err := c.checkRules([]string{rule})
			if err != nil && !isRefusal(err) {
				return nil, err
			}
			// A server that has a command, but cannot deny it by such a rule, must not allow it instead.
			lacking[rule] = err != nil && (rule[0] != '-' || strings.Contains(err.Error(), "Unknown command"))
		}
		if lacking[rule] {
			adapted[i] = strings.Replace(word, rule, "", 1)
		}
	}
	adapted = slices.DeleteFunc(adapted, func(word string) bool { return word == "" })
	return append(adapted, ofRoles...), c.checkRules(adapted)
}

// asSelectors returns selectors that grant what a role does.
func asSelectors(role []string) []string {
	end := slices.IndexFunc(role, func(word string) bool { return strings.HasPrefix(word, "(") })
	if end < 0 {
		end = len(role)
	}
	return append(strings.Split("("+strings.Join(role[:end], " ")+")", " "), role[end:]...)
}

// checkRules returns the error with which the server would refuse the rules of a user. ACL SETUSER applies all rules or
// none, so a last one that is invalid keeps it from changing anything.
func (c *client) checkRules(rules []string) error {
	const invalid = "redis-migrate-check"
	_, err := c.run(0, "", slices.Concat([]string{"ACL", "SETUSER", invalid, "reset"}, rules, []string{invalid})...)
	if isRefusal(err) && strings.Contains(err.Error(), "modifier '"+invalid+"'") {
		return nil
	}
	return err
}

// copyUsers gives the target the users that the source has at the end, so that none that was deleted meanwhile arrives.
// It leaves out the default user, and does nothing without --users.
func (m *migration) copyUsers(to *client) error {
	if !m.Users {
		return nil
	}
	plan, err := m.planUsers(to)
	if err != nil {
		return err
	}
	for name, rejection := range plan.rejected {
		m.report.problem("the user %.100q was not copied: %v", name, rejection)
	}
	names := slices.DeleteFunc(slices.Collect(maps.Keys(plan.users)), func(n string) bool { return n == defaultUser })
	err = to.eachServer(m.report, "copy the users to", func(host string, do commander) error {
		for name, rules := range plan.roles {
			reset := []string{"ACL", "SETROLE", name, "clearselectors", "resetkeys", "resetchannels", "-@all"}
			if _, err := do(append(reset, rules...)...); err != nil {
				return fmt.Errorf("the role %.100q: %w", name, err)
			}
		}
		return m.setUsers(to, host, do, plan, names)
	})
	if err != nil {
		return fmt.Errorf("copying the users: %w", err)
	}
	m.report.logf("copied %d users", len(plan.users))
	return nil
}

// copyDefaultUser is the last step on the target, because the tool may be unable to log in afterwards. The plan has
// that user only if the target is a lone server.
func (m *migration) copyDefaultUser(to *client) error {
	if !m.Users {
		return nil
	}
	plan, err := m.planUsers(to)
	if err != nil {
		return err
	}
	return m.setUsers(to, to.host, to.on(to.host), plan, []string{defaultUser})
}

// setUsers gives one server those of the named users that are in the plan, and saves them.
func (m *migration) setUsers(to *client, host string, do commander, plan userPlan, names []string) error {
	hasChanged := false
	for _, name := range names {
		if rules, isPlanned := plan.users[name]; isPlanned {
			if _, err := do(append([]string{"ACL", "SETUSER", name, "reset"}, rules...)...); err != nil {
				return fmt.Errorf("the user %.100q: %w", name, err)
			}
			hasChanged = true
		}
	}
	if !hasChanged || m.To.IsGroup() {
		return nil
	}
	_, err := do("ACL", "SAVE")
	if err != nil && strings.Contains(err.Error(), "not configured to use an ACL file") {
		err = to.saveSettings(do)
	}
	if err != nil {
		m.report.once(m.report.warn, "a restart of %s would lose the copied users: %v", host, err)
	}
	return nil
}
