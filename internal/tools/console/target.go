package console

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"vermilion/internal/base/textfile"
	"vermilion/internal/tools/remote"
)

// target is a server that the console shows, with the options from its URI:
//
//	redis://10.0.0.5?name=orders&group=Shop&color=red&production
type target struct {
	server     *remote.Server
	Name       string `json:"name"`
	Group      string `json:"group"`
	Color      string `json:"color"`
	Production bool   `json:"production"` // every write needs a confirmation
	Path       string `json:"path"`       // URL path of the server's page, such as /orders/
	readOnly   bool   // the console rejects all writes

	allowed allowList
}

var (
	targetName  = regexp.MustCompile(`^[\pL\pN._:@-]+$`) // must be usable as a URL path segment
	targetColor = regexp.MustCompile(`^[a-z]*$`)
)

func parseTarget(text string) (*target, error) {
	uri, query, _ := strings.Cut(text, "?")
	server, err := remote.Parse(uri)
	if err != nil {
		return nil, err
	}
	if server.User != "" || server.Password != "" {
		return nil, errors.New("the server URI must not contain credentials; users log in on the page")
	}
	values, err := url.ParseQuery(query)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", text, err)
	}
	t := &target{server: server, Name: server.String(), Path: "/"}
	for name, all := range values {
		switch value := all[0]; name {
		case "name":
			t.Name = value
		case "group":
			t.Group = value
		case "color":
			t.Color = value
		case "production":
			t.Production = true
		case "readonly":
			t.readOnly = true
		default:
			return nil, fmt.Errorf("%s: unknown option %q; use name, group, color, production or readonly", text, name)
		}
	}
	if !targetColor.MatchString(t.Color) {
		return nil, fmt.Errorf("%s: color must be a CSS color name, such as red", text)
	}
	return t, nil
}

// parseTargets parses the server URIs. If there are several, each server gets a URL path made from its name.
func parseTargets(texts []string) (all []*target, err error) {
	if len(texts) == 0 {
		texts = []string{"127.0.0.1"}
	}
	usedNames := map[string]bool{}
	for _, text := range texts {
		t, err := parseTarget(text)
		if err != nil {
			return nil, err
		}
		if len(texts) > 1 {
			t.Path = "/" + t.Name + "/"
			switch {
			case !targetName.MatchString(t.Name):
				return nil, fmt.Errorf("%q cannot be used in a URL path; set a simpler name with ?name=", t.Name)
			case usedNames[t.Name]:
				return nil, fmt.Errorf("two servers are named %s; set distinct names with ?name=", t.Name)
			}
		}
		usedNames[t.Name] = true
		all = append(all, t)
	}
	return all, nil
}

// readTargets reads a file with one server URI per line. Lines that begin with # are comments.
func readTargets(name string) (texts []string, err error) {
	text, err := textfile.Read(name)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			texts = append(texts, line)
		}
	}
	if len(texts) == 0 { // the console would show the default server instead
		return nil, fmt.Errorf("%s lists no server", name)
	}
	return texts, nil
}

// servers responds with the list of servers, omitting their addresses. The request needs no session, because users
// choose a server before they log in.
func (a *api) servers(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, a.targets)
}

// errReadOnly is the error for a write in read-only mode.
var errReadOnly = errors.New("the console is in read-only mode; nothing was changed")

// checkWrite applies the console's write policy to the commands. In read-only mode, a write yields errReadOnly. On a
// production server, an unconfirmed write yields a confirmation prompt to show to the user.
func (v *session) checkWrite(commands []command, confirmed bool) (question string, err error) {
	for _, c := range commands {
		switch {
		case !c.isWrite():
		case v.readOnly.Load():
			return "", errReadOnly
		case v.target.Production && !confirmed:
			text := strings.ToValidUTF8(strings.Join(c.withoutPasswords(), " "), "?")
			if more := len([]rune(text)) - maxQuestionChars; more > 0 {
				text = string([]rune(text)[:maxQuestionChars]) + " ..."
			}
			return fmt.Sprintf("%s is a production server. This command modifies it:\n%s", v.target.Name, text), nil
		}
	}
	return "", nil
}

// withoutPasswords returns a copy of c in which the passwords of ACL SETUSER are masked.
func (c command) withoutPasswords() command {
	masked := slices.Clone(c)
	for i, arg := range c {
		isPassword := i > 2 && (strings.HasPrefix(arg, ">") || strings.HasPrefix(arg, "<"))
		if isPassword && c.isOneOf([]string{"ACL SETUSER"}) {
			masked[i] = arg[:1] + "••••••"
		}
	}
	return masked
}

const maxQuestionChars = 300 // maximum length of the command in a confirmation prompt

// allowWrite calls checkWrite and reports whether the request may proceed. If not, it responds with the error or the
// confirmation prompt.
func (v *session) allowWrite(w http.ResponseWriter, commands []command, confirmed bool) bool {
	question, err := v.checkWrite(commands, confirmed)
	switch {
	case err != nil:
		writeError(w, http.StatusForbidden, err.Error())
	case question != "":
		writeJSON(w, http.StatusOK, map[string]string{"ask": question})
	default:
		return true
	}
	return false
}
