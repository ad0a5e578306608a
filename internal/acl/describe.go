package acl

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"strings"
)

// Flags are the words for what the user is apart from its rules, in the order in which they are shown. Valkey does not
// show the usual sanitize-payload; brief leaves it out.
func (u *User) Flags(brief bool) (words []string) {
	if u.enabled {
		words = append(words, "on")
	} else {
		words = append(words, "off")
	}
	if u.nopass {
		words = append(words, "nopass")
	}
	if u.trusted {
		words = append(words, "skip-sanitize-payload")
	} else if !brief {
		words = append(words, "sanitize-payload")
	}
	return words
}

// Passwords are the hashes of the user's passwords.
func (u *User) Passwords() []string { return u.passwords }

// Roles are the names of the user's roles.
func (u *User) Roles() (names []string) {
	for _, r := range u.roles {
		names = append(names, r.Name)
	}
	return names
}

// line is the line of a file that makes the same user.
func (u *User) line(brief bool) string {
	words := append([]string{"user", u.Name}, u.Flags(brief)...)
	for _, p := range u.passwords {
		words = append(words, "#"+p)
	}
	words = append(words, u.own.String())
	if len(u.roles) != 0 {
		words = append(words, "role="+strings.Join(u.Roles(), ","))
	}
	return strings.Join(words, " ")
}

// line is the line of a file that makes the same role.
func (r *Role) line() string { return "role " + r.Name + " " + r.permissions.String() }

// Lines are the lines of a file that make the same roles and users, the roles first. For brief see User.Flags.
func (us *Users) Lines(brief bool) (lines []string) {
	for _, r := range us.Roles() {
		lines = append(lines, r.line())
	}
	for _, u := range us.All() {
		lines = append(lines, u.line(brief))
	}
	return lines
}

// Digest tells whether two servers have the same users and roles: it is the SHA-256 of all Lines, combined by exclusive
// or, in hexadecimal.
func (us *Users) Digest(brief bool) string {
	var digest [sha256.Size]byte
	for _, line := range us.Lines(brief) {
		sum := sha256.Sum256([]byte(line))
		subtle.XORBytes(digest[:], digest[:], sum[:])
	}
	return hex.EncodeToString(digest[:])
}

// String is the rules that give the same permissions.
func (p permissions) String() string {
	var words []string
	for i := range p {
		d := p[i].describe()
		channels := d.Channels
		if !p[i].allChannels {
			channels = strings.TrimSpace("resetchannels " + channels)
		}
		if p[i].databases.some {
			channels += " " + d.Databases
		}
		text := strings.TrimSpace(d.Keys + " " + channels + " " + d.Commands)
		if i > 0 {
			text = "(" + text + ")"
		}
		words = append(words, text)
	}
	return strings.Join(words, " ")
}

// Selector is a set of rules in words, as ACL GETUSER shows it.
type Selector struct{ Commands, Keys, Channels, Databases string }

// Selectors are the user's own rules and those in parentheses, without those of its roles.
func (u *User) Selectors() []Selector { return u.own.Selectors() }

// Selectors are the rules outside parentheses and those inside.
func (p permissions) Selectors() []Selector {
	all := make([]Selector, len(p))
	for i := range p {
		all[i] = p[i].describe()
	}
	return all
}

func (s *selector) describe() (d Selector) {
	d.Commands, d.Databases = s.describeCommands(), s.databases.String()
	d.Keys = "~*"
	if !s.allKeys {
		var words []string
		for _, k := range s.keys {
			words = append(words, accessSigns[k.access]+k.pattern)
		}
		d.Keys = strings.Join(words, " ")
	}
	d.Channels = "&*"
	if !s.allChannels {
		var words []string
		for _, c := range s.channels {
			words = append(words, "&"+c)
		}
		d.Channels = strings.Join(words, " ")
	}
	return d
}

// accessSigns stand before a key pattern.
var accessSigns = map[Access]string{Read | Write: "~", Read: "%R~", Write: "%W~"}

// sign stands before a command or a category.
func sign(on bool) string {
	if on {
		return "+"
	}
	return "-"
}

// describeCommands is the rules about commands behind those for all or none, which also decide about commands of later
// versions.
func (s *selector) describeCommands() string {
	return strings.Join(append([]string{sign(s.later) + "@all"}, s.rules...), " ")
}
