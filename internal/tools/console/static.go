package console

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"regexp"
	"strings"
)

//go:embed page
var page embed.FS

// staticFiles serves the console's web page from the embedded files.
//
// The style sheets are minified and inlined in index.html, so the first paint needs only one request. The JavaScript
// files are served unchanged as ES modules. index.html preloads all of them, which saves one round trip per level of
// imports. The modules' URLs contain a hash of their combined content. Any change thus produces new URLs, so browsers
// can cache the modules without revalidation.
type staticFiles struct {
	byPath map[string]staticFile
	policy string // Content-Security-Policy: allows only these files and requests to the same origin
}

// staticFile is a prepared response.
type staticFile struct {
	contentType  string
	cacheControl string
	etag         string
	plain        []byte
	gzipped      []byte
}

// Values of Cache-Control.
const (
	revalidate = "no-cache"
	immutable  = "max-age=31536000, immutable"
)

func newStaticFile(name string, plain []byte, cacheControl string) staticFile {
	var gzipped bytes.Buffer
	z := gzip.NewWriter(&gzipped)
	_, _ = z.Write(plain) // writing to a bytes.Buffer cannot fail
	_ = z.Close()
	contentType := mime.TypeByExtension(path.Ext(name))
	if path.Ext(name) == ".js" { // some systems map .js to a type that browsers reject for modules
		contentType = "text/javascript; charset=utf-8"
	}
	sum := sha256.Sum256(plain)
	return staticFile{contentType, cacheControl, fmt.Sprintf(`"%x"`, sum[:8]), plain, gzipped.Bytes()}
}

func newStaticFiles() *staticFiles {
	f := &staticFiles{byPath: map[string]staticFile{}}
	f.byPath["/icon.svg"] = newStaticFile("icon.svg", readPage("icon.svg"), revalidate)

	modules := listPage(".js")
	hash := sha256.New()
	for _, name := range modules {
		hash.Write(readPage(name))
	}
	dir := fmt.Sprintf("/js-%x/", hash.Sum(nil)[:6])
	scripts := fmt.Sprintf(`<script type="module" src="%sapp.js"></script>`, dir)
	for _, name := range modules {
		f.byPath[dir+name] = newStaticFile(name, readPage(name), immutable)
		if name != "app.js" {
			scripts += fmt.Sprintf(`<link rel="modulepreload" href="%s">`, dir+name)
		}
	}

	var styles []byte
	// style.css sorts before the style sheets in views/, so their rules override its rules
	for _, name := range listPage(".css") {
		styles = append(styles, readPage(name)...)
	}
	styles = minifyCSS(styles)
	index := strings.NewReplacer(
		"<!-- styles -->", "<style>"+string(styles)+"</style>",
		"<!-- scripts -->", scripts,
	).Replace(string(readPage("index.html")))
	f.byPath["/"] = newStaticFile("index.html", []byte(index), revalidate)

	sum := sha256.Sum256(styles)
	f.policy = "default-src 'none'; script-src 'self'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) +
		"'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	return f
}

var (
	cssComment = regexp.MustCompile(`(?s)/\*.*?\*/`)
	// A space before a colon is significant in a selector.
	cssSpace = regexp.MustCompile(`\s*([{};,>])\s*|(:)\s+`)
)

// minifyCSS removes comments and optional spaces. It does not recognize strings, so those in the style sheets must not
// contain punctuation.
func minifyCSS(css []byte) []byte {
	css = cssSpace.ReplaceAll(cssComment.ReplaceAll(css, nil), []byte("$1$2"))
	return bytes.TrimSpace(bytes.ReplaceAll(css, []byte(";}"), []byte("}")))
}

// listPage returns the embedded files with the given extension in lexical order, relative to the page folder.
func listPage(ext string) (names []string) {
	err := fs.WalkDir(page, "page", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ext {
			names = append(names, strings.TrimPrefix(name, "page/"))
		}
		return err
	})
	if err != nil {
		panic(err) // cannot happen for embedded files
	}
	return names
}

// readPage returns the content of an embedded file, which must exist.
func readPage(name string) []byte {
	content, err := page.ReadFile("page/" + name)
	if err != nil {
		panic(err)
	}
	return content
}

// serve sends a file, compressed if the browser accepts gzip.
func (f *staticFiles) serve(w http.ResponseWriter, r *http.Request) {
	file, ok := f.byPath[r.URL.Path]
	if !ok {
		http.NotFound(w, r)
		return
	}
	h := w.Header()
	h.Set("Cache-Control", file.cacheControl)
	h.Set("ETag", file.etag)
	h.Set("Vary", "Accept-Encoding")
	if r.Header.Get("If-None-Match") == file.etag {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	h.Set("Content-Type", file.contentType)
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		w.Write(file.gzipped)
		return
	}
	w.Write(file.plain)
}
