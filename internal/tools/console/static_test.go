package console

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// An import of a missing file or name breaks the whole page, and a module that nothing imports is dead code.
func TestModuleImports(t *testing.T) {
	importStatement := regexp.MustCompile(`(?m)^import (?:\{([^}]*)\}|[^;]+) from '([^']+)';`)
	modules := listPage(".js")
	imported := map[string]bool{"app.js": true}
	for _, module := range modules {
		for _, m := range importStatement.FindAllStringSubmatch(string(readPage(module)), -1) {
			from := path.Join(path.Dir(module), m[2])
			imported[from] = true
			if !slices.Contains(modules, from) {
				t.Errorf("%s imports the missing file %s", module, from)
				continue
			}
			for specifier := range strings.SplitSeq(m[1], ",") {
				name, _, _ := strings.Cut(strings.TrimSpace(specifier), " ")
				export := regexp.MustCompile(`(?m)^export (async )?(const|class|function\*?) ` + name + `\b`)
				if name != "" && !export.Match(readPage(from)) {
					t.Errorf("%s imports %s, which %s does not export", module, name, from)
				}
			}
		}
	}
	for _, module := range modules {
		if !imported[module] {
			t.Errorf("%s is never imported", module)
		}
	}
}

func TestMinifyCSS(t *testing.T) {
	const css = "/* a, b */\na :is(b, c) > d {\n\twidth: calc(1px + 2px);\n\t&:hover {\n\t\tcolor: red;\n\t}\n}\n"
	if got, want := string(minifyCSS([]byte(css))), "a :is(b,c)>d{width:calc(1px + 2px);&:hover{color:red}}"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, name := range listPage(".css") {
		for _, text := range regexp.MustCompile(`'.*?'`).FindAll(cssComment.ReplaceAll(readPage(name), nil), -1) {
			if !bytes.Equal(minifyCSS(text), text) {
				t.Errorf("%s: minifying changes the string %s", name, text)
			}
		}
	}
}

// index.html links to every module. Modules are served unchanged and cached for good; index.html is revalidated.
func TestStaticFiles(t *testing.T) {
	files := newStaticFiles()
	get := func(path, etag string) *httptest.ResponseRecorder {
		r := httptest.NewRequest("GET", path, nil)
		r.Header.Set("If-None-Match", etag)
		w := httptest.NewRecorder()
		files.serve(w, r)
		return w
	}
	index := get("/", "")
	if got := index.Header().Get("Cache-Control"); got != revalidate {
		t.Errorf("index.html: Cache-Control is %q", got)
	}
	if got := get("/", index.Header().Get("ETag")).Code; got != http.StatusNotModified {
		t.Errorf("revalidation of index.html: status %d", got)
	}
	links := regexp.MustCompile(`"(/js-\w+/([^"]+))"`).FindAllStringSubmatch(index.Body.String(), -1)
	if want := len(listPage(".js")); len(links) != want {
		t.Errorf("index.html links to %d modules, want %d", len(links), want)
	}
	for _, link := range links {
		w := get(link[1], "")
		if !bytes.Equal(w.Body.Bytes(), readPage(link[2])) || w.Header().Get("Cache-Control") != immutable {
			t.Errorf("%s: status %d, %d bytes, headers %v", link[1], w.Code, w.Body.Len(), w.Header())
		}
	}
}
