package acl

import (
	"maps"
	"slices"
	"strings"
)

// Role is a named set of permissions that users can share.
type Role struct {
	Name string
	permissions
}

func (us *Users) newRole(name string) *Role { return &Role{name, us.newPermissions()} }

// checkRoleName returns an error if name cannot be written in an ACL file or in a role= rule.
func checkRoleName(name string) error {
	switch {
	case name == "":
		return RuleError("Role names can't be empty")
	case strings.ContainsFunc(name, func(c rune) bool { return c <= ' ' || c > '~' }):
		return RuleError("Role names can only contain printable ASCII characters")
	case strings.Contains(name, ","):
		return RuleError("Role names can't contain commas")
	case strings.ContainsAny(name, `"'\`):
		return RuleError("Role names can't contain quotes or backslashes")
	}
	return nil
}

// SetRole applies rules to a role, creating it if necessary. Either all rules are applied or none; the error text is
// the ACL SETROLE reply. The change takes effect immediately for all users with the role.
func (us *Users) SetRole(name string, rules []string) error {
	if err := checkRoleName(name); err != nil {
		return err
	}
	next := us.newRole(name)
	if r := us.roles[name]; r != nil {
		next.permissions = r.permissions.clone()
	}
	err := applyAll("SETROLE", rules, func(rule string) error { return us.applyPermission(&next.permissions, rule) })
	if err != nil {
		return err
	}
	us.putRole(next)
	return nil
}

// putRole stores r under its name. An existing role is overwritten in place and its users are updated.
func (us *Users) putRole(r *Role) {
	old := us.roles[r.Name]
	if old == nil {
		us.roles[r.Name] = r
		return
	}
	*old = *r
	for _, u := range us.UsersWithRole(old) {
		u.rebuildSelectors()
	}
}

// setRoles replaces the roles of u with those in a comma-separated list.
func (us *Users) setRoles(u *User, names string) error {
	var roles []*Role
	for name := range strings.SplitSeq(names, ",") {
		r := us.roles[name]
		switch {
		case name == "":
			return ErrSyntax
		case r == nil:
			return ErrNoRole
		case !slices.Contains(roles, r):
			roles = append(roles, r)
		}
	}
	u.roles = roles
	return nil
}

// GetRole returns the named role, or nil.
func (us *Users) GetRole(name string) *Role { return us.roles[name] }

// Roles returns the roles in the order of their names.
func (us *Users) Roles() []*Role {
	return slices.SortedFunc(maps.Values(us.roles), func(a, b *Role) int { return strings.Compare(a.Name, b.Name) })
}

// UsersWithRole returns the users that have a role, sorted by name.
func (us *Users) UsersWithRole(r *Role) []*User {
	return slices.DeleteFunc(us.All(), func(u *User) bool { return !slices.Contains(u.roles, r) })
}

// DeleteRoles deletes the named roles and returns the number deleted. If any of the roles is assigned to a user,
// nothing is deleted and the error text is the ACL DELROLE reply.
func (us *Users) DeleteRoles(names []string) (deleted int, err error) {
	used := map[*Role]bool{}
	for _, u := range us.byName {
		for _, r := range u.roles {
			used[r] = true
		}
	}
	for _, name := range names {
		if used[us.roles[name]] {
			return 0, RuleError("Role '" + name + "' is assigned to one or more users. Remove it from them first.")
		}
	}
	before := len(us.roles)
	for _, name := range names {
		delete(us.roles, name)
	}
	return before - len(us.roles), nil
}
