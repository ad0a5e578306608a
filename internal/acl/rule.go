package acl

import (
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
	"vermilion/internal/cmdtable"
)

// RuleError describes an invalid rule. Its text is sent to clients.
type RuleError string

func (e RuleError) Error() string { return string(e) }

// Errors for invalid rules. The texts match Redis and Valkey.
const (
	ErrSyntax       RuleError = "Syntax error"
	ErrUnknown      RuleError = "Unknown command or category name in ACL"
	ErrAfterAllKeys RuleError = "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and " +
		"does not have any effect. Try 'resetkeys' to start with an empty list of patterns"
	ErrAfterChannels RuleError = "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid " +
		"and does not have any effect. Try 'resetchannels' to start with an empty list of channels"
	ErrNoPassword RuleError = "The password you are trying to remove from the user does not exist"
	ErrHash       RuleError = "The password hash must be exactly 64 characters and contain only lowercase " +
		"hexadecimal characters"
	ErrSubcommandArg RuleError = "Allowing first-arg of a subcommand is not supported"
	ErrDatabase      RuleError = "The provided database ID is out of range"
	ErrNoRole        RuleError = "The specified ACL role does not exist"
)

// errSpaceInArg refuses a rule that no line of a file could hold.
const errSpaceInArg RuleError = "The first argument in a rule can't contain spaces or null characters"

// truncateAtNul returns rule up to its first zero byte, as Redis prints it in errors.
func truncateAtNul(rule string) string {
	rule, _, _ = strings.Cut(rule, "\x00")
	return rule
}

// ValidName reports whether name is a valid user name. A valid name contains no white space and no zero byte.
func ValidName(name string) bool { return !strings.ContainsAny(name, " \t\n\v\f\r\x00") }

// Set applies rules to a user, creating it if necessary. Either all rules are applied or none; the error text is the
// ACL SETUSER reply.
func (us *Users) Set(name string, rules []string) error {
	u := us.byName[name]
	next := us.newUser(name)
	if u != nil {
		next = u.clone()
	}
	if err := applyAll("SETUSER", rules, func(rule string) error { return us.apply(next, rule) }); err != nil {
		return err
	}
	next.rebuildSelectors()
	us.put(next)
	return nil
}

// applyAll applies the rules given to a command, stopping at the first invalid rule.
func applyAll(command string, words []string, apply func(rule string) error) error {
	rules, unmatched := joinSelectors(words)
	if unmatched != "" {
		return RuleError("Unmatched parenthesis in acl selector starting at '" + truncateAtNul(unmatched) + "'." +
			textfile.Hint(unmatched))
	}
	for _, rule := range rules {
		if err := apply(rule); err != nil {
			return fmt.Errorf("Error in ACL %s modifier '%s': %w%s", command, truncateAtNul(rule), err,
				textfile.Hint(rule))
		}
	}
	return nil
}

// joinSelectors joins the words of each parenthesized selector into a single rule. If a parenthesis is never closed,
// unmatched is the word that contains it.
func joinSelectors(words []string) (rules []string, unmatched string) {
	start := -1
	for i, w := range words {
		closed := strings.HasSuffix(w, ")")
		switch {
		case start >= 0 && closed:
			rules = append(rules, strings.Join(words[start:i+1], " "))
			start = -1
		case start >= 0:
		case strings.HasPrefix(w, "(") && !closed:
			start = i
		default:
			rules = append(rules, w)
		}
	}
	if start >= 0 {
		return nil, words[start]
	}
	return rules, ""
}

// apply applies one rule to u.
func (us *Users) apply(u *User, rule string) error {
	switch word := strings.ToLower(rule); word {
	case "on", "off":
		u.enabled = word == "on"
	case "skip-sanitize-payload", "sanitize-payload":
		u.skipSanitize = word == "skip-sanitize-payload"
	case "nopass", "resetpass":
		u.nopass, u.passwords = word == "nopass", nil
	case passwordRule:
		return us.addRequirepass(u)
	case "resetroles":
		u.roles = nil
	case "reset":
		*u = *us.newUser(u.Name)
	default:
		switch {
		case rule != "" && strings.ContainsRune("><#!", rune(rule[0])):
			return u.setPassword(rule[0], rule[1:])
		case strings.HasPrefix(word, "role="):
			return us.setRoles(u, rule[len("role="):])
		case strings.HasPrefix(word, "max-"):
			return u.Limits.apply(word)
		}
		return us.applyPermission(&u.ownPermissions, rule)
	}
	return nil
}

// applyPermission applies one rule to the permissions of a user or role.
func (us *Users) applyPermission(p *permissions, rule string) error {
	switch {
	case rule == "":
	case strings.EqualFold(rule, "clearselectors"):
		*p = (*p)[:1]
	case rule[0] == '(' && strings.HasSuffix(rule, ")"):
		s := us.newSelector()
		rules, _ := words.Strings(rule[1 : len(rule)-1]) // as in Redis, unbalanced quotes yield no rules
		for _, rule := range rules {
			if err := s.apply(rule); err != nil {
				return err
			}
		}
		*p = append(*p, s)
	default:
		return (*p)[0].apply(rule)
	}
	return nil
}

// setPassword adds (>password, #hash) or removes (<password, !hash) a password.
func (u *User) setPassword(op byte, text string) error {
	hash := text
	if op == '>' || op == '<' {
		hash = hashPassword([]byte(text))
	} else if len(hash) != 64 || strings.Trim(hash, "0123456789abcdef") != "" {
		return ErrHash
	}
	i := slices.Index(u.passwords, hash)
	switch {
	case op == '>' || op == '#':
		if i < 0 {
			u.passwords = append(u.passwords, hash)
		}
		u.nopass = false
	case i < 0:
		return ErrNoPassword
	default:
		u.passwords = slices.Delete(u.passwords, i, i+1)
	}
	return nil
}

// apply applies one rule to the selector.
func (s *selector) apply(rule string) error {
	switch word := strings.ToLower(rule); word {
	case "allkeys", "~*":
		s.allKeys, s.keys = true, nil
	case "resetkeys":
		s.allKeys, s.keys = false, nil
	case "allchannels", "&*":
		s.allChannels, s.channels = true, nil
	case "resetchannels":
		s.allChannels, s.channels = false, nil
	case "allcommands", "+@all", "nocommands", "-@all":
		s.setAll(word == "allcommands" || word == "+@all")
	case "alldbs", "resetdbs":
		s.databases = databases{restricted: word == "resetdbs"}
	default:
		if list, ok := strings.CutPrefix(word, "db="); ok {
			dbs, err := parseDatabases(list)
			if err == nil {
				s.databases = dbs
			}
			return err
		}
		switch rule[0] {
		case '~', '%':
			return s.applyKeys(rule)
		case '&':
			return s.applyChannel(rule[1:])
		case '+', '-':
			return s.applyCommand(rule[1:], rule[0] == '+')
		}
		return ErrSyntax
	}
	return nil
}

// applyKeys applies a rule of the form ~pattern, %R~pattern, %W~pattern or %RW~pattern.
func (s *selector) applyKeys(rule string) error {
	if s.allKeys {
		return ErrAfterAllKeys
	}
	a, pattern := Read|Write, rule[1:]
	if rule[0] == '%' {
		a = 0
		letters, rest, _ := strings.Cut(rule[1:], "~")
		for _, c := range strings.ToUpper(letters) {
			switch {
			case c == 'R' && a&Read == 0:
				a |= Read
			case c == 'W' && a&Write == 0:
				a |= Write
			default:
				return ErrSyntax
			}
		}
		pattern = rest
	}
	if a == 0 || !ValidName(pattern) {
		return ErrSyntax
	}
	s.allowKeys(pattern, a)
	return nil
}

func (s *selector) applyChannel(pattern string) error {
	switch {
	case s.allChannels:
		return ErrAfterChannels
	case !ValidName(pattern):
		return ErrSyntax
	case !slices.Contains(s.channels, pattern):
		s.channels = append(s.channels, pattern)
	}
	return nil
}

// applyCommand applies a rule of the form +command, -command, +@category, -@category, +command|subcommand or
// +command|first-argument.
func (s *selector) applyCommand(name string, on bool) error {
	if category, ok := strings.CutPrefix(name, "@"); ok {
		cat := cmdtable.LookupCategory([]byte(category))
		if cat == 0 {
			return ErrUnknown
		}
		s.setCategory(cat, on)
		s.recordRule(name, on)
		return nil
	}
	if row := s.table.LookupFullName([]byte(name)); row != nil {
		s.setCommand(row, on)
		s.recordRule(name, on)
		return nil
	}
	bar := strings.LastIndexByte(name, '|')
	if !on || bar < 0 {
		return ErrUnknown
	}
	row := s.table.LookupFullName([]byte(name[:bar]))
	switch arg := name[bar+1:]; {
	case row == nil:
		return ErrUnknown
	case row.Parent != nil:
		return ErrSubcommandArg
	case arg == "":
		return ErrSyntax
	case !ValidName(arg):
		return errSpaceInArg
	case row.Sub != nil:
		return ErrUnknown
	default:
		s.allowFirstArg(row, arg)
		s.recordRule(name, true)
	}
	return nil
}
