package console

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/hex"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"strings"
)

//go:embed page
var page embed.FS

// files are the page as browsers get it: /, which has all styles within, since what is seen first then needs no second
// request; /app.js with all modules; and the icon.
type files struct {
	all    map[string]file // by path
	policy string          // lets the page use these files and talk to its own origin, and nothing else
}

// file is a file of the page, as it is sent.
type file struct {
	kind, tag    string // Content-Type, ETag
	plain, small []byte // small is compressed
}

func newFile(name string, plain []byte) file {
	var small bytes.Buffer
	z, _ := gzip.NewWriterLevel(&small, gzip.BestCompression) // the level exists
	z.Write(plain)
	z.Close()
	sum := sha256.Sum256(plain)
	kind := mime.TypeByExtension(path.Ext(name))
	if path.Ext(name) == ".js" { // systems have other ideas, which browsers refuse as modules
		kind = "text/javascript; charset=utf-8"
	}
	return file{kind, `"` + hex.EncodeToString(sum[:8]) + `"`, plain, small.Bytes()}
}

func newFiles() *files {
	f := &files{all: map[string]file{}}
	var styles []byte // of style.css and, behind it, of the views
	modules := map[string][]byte{}
	err := fs.WalkDir(page, "page", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		plain, err := page.ReadFile(name)
		address := strings.TrimPrefix(name, "page")
		switch path.Ext(name) {
		case ".css":
			styles = append(styles, plain...)
		case ".js":
			modules[address] = plain
		default:
			f.all[address] = newFile(name, plain)
		}
		return err
	})
	if err != nil {
		panic(err) // the files are part of the program
	}
	f.all["/app.js"] = newFile("app.js", bundle(modules, "/app.js"))
	index := bytes.Replace(f.all["/index.html"].plain, []byte("<style>"), append([]byte("<style>"), styles...), 1)
	f.all["/"] = newFile("index.html", index)
	delete(f.all, "/index.html")
	sum := sha256.Sum256(styles)
	f.policy = "default-src 'none'; script-src 'self'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) +
		"'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	return f
}

// serve sends a file. Browsers keep it, and ask whether it has changed.
func (f *files) serve(w http.ResponseWriter, r *http.Request) {
	found, ok := f.all[r.URL.Path]
	if !ok {
		http.NotFound(w, r)
		return
	}
	h := w.Header()
	h.Set("Cache-Control", "no-cache")
	h.Set("ETag", found.tag)
	h.Set("Vary", "Accept-Encoding")
	if r.Header.Get("If-None-Match") == found.tag {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	h.Set("Content-Type", found.kind)
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		w.Write(found.small)
		return
	}
	w.Write(found.plain)
}
