package console

import (
	"bufio"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"

	"vermilion/internal/tools/remote"
)

// target is one of the servers that the console shows, as its operator has described it:
//
//	redis://10.0.0.5?name=orders&group=Shop&color=red&production
type target struct {
	server     *remote.Server
	Name       string `json:"name"`
	Group      string `json:"group"`
	Color      string `json:"color"`
	Production bool   `json:"production"` // each change is asked about once more
	Path       string `json:"path"`       // of its page, such as /orders/
	readOnly   bool   // nobody changes anything here
}

var (
	targetName  = regexp.MustCompile(`^[\pL\pN._:@-]+$`) // a part of an address
	targetColor = regexp.MustCompile(`^[a-z]*$`)
)

func parseTarget(text string) (*target, error) {
	where, about, _ := strings.Cut(text, "?")
	server, err := remote.Parse(where)
	if err != nil {
		return nil, err
	}
	if server.User != "" || server.Password != "" {
		return nil, errors.New("visitors log in on the page: leave user and password out of the address")
	}
	values, err := url.ParseQuery(about)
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
			return nil, fmt.Errorf("%s: %q is not known: name, group, color, production or readonly", text, name)
		}
	}
	if !targetColor.MatchString(t.Color) {
		return nil, fmt.Errorf("%s: a color is a word, such as red", text)
	}
	return t, nil
}

// parseTargets reads all of them. Several have addresses of their own, by their names.
func parseTargets(texts []string) (all []*target, err error) {
	if len(texts) == 0 {
		texts = []string{"127.0.0.1"}
	}
	taken := map[string]bool{}
	for _, text := range texts {
		t, err := parseTarget(text)
		if err != nil {
			return nil, err
		}
		if len(texts) > 1 {
			t.Path = "/" + t.Name + "/"
			switch {
			case !targetName.MatchString(t.Name):
				return nil, fmt.Errorf("%q cannot be a part of an address: give it a ?name= of letters", t.Name)
			case taken[t.Name]:
				return nil, fmt.Errorf("two servers are called %s: tell them apart by ?name=", t.Name)
			}
		}
		taken[t.Name] = true
		all = append(all, t)
	}
	return all, nil
}

// readTargets reads a file with a server in each line. Lines that begin with # are remarks.
func readTargets(name string) (texts []string, err error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		if line := strings.TrimSpace(lines.Text()); line != "" && line[0] != '#' {
			texts = append(texts, line)
		}
	}
	return texts, lines.Err()
}

// servers answers which servers there are, without their addresses. Visitors need that before they log in to one.
func (a *api) servers(w http.ResponseWriter, _ *http.Request) {
	answer(w, http.StatusOK, a.targets)
}

// errReadOnly is what a visitor hears who may only read here.
var errReadOnly = errors.New("only reading is allowed here: nothing was changed")

// allow says whether a visitor may send commands to the server, as far as the console has a say in it. If question is
// not empty the visitor has to be asked first.
func (v *session) allow(commands []command, sure bool) (question string, err error) {
	for _, c := range commands {
		switch {
		case !c.changes():
		case v.readOnly.Load():
			return "", errReadOnly
		case v.target.Production && !sure:
			text := strings.ToValidUTF8(strings.Join(c, " "), "?")
			if more := len([]rune(text)) - questionMax; more > 0 {
				text = string([]rune(text)[:questionMax]) + " ..."
			}
			return fmt.Sprintf("%s is production. This changes it:\n%s", v.target.Name, text), nil
		}
	}
	return "", nil
}

const questionMax = 300 // characters of a command

// ask passes on what allow has found out. It reports whether the request may go on.
func (v *session) ask(w http.ResponseWriter, commands []command, sure bool) bool {
	question, err := v.allow(commands, sure)
	switch {
	case err != nil:
		fail(w, http.StatusForbidden, err.Error())
	case question != "":
		answer(w, http.StatusOK, map[string]string{"ask": question})
	default:
		return true
	}
	return false
}
