package console

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A form of import or export that bundle does not know, or a name that is not exported, breaks the whole page.
func TestBundle(t *testing.T) {
	sources := map[string][]byte{}
	err := fs.WalkDir(page, "page", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".js" {
			sources[strings.TrimPrefix(name, "page")], err = page.ReadFile(name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	script := string(bundle(sources, "/app.js"))
	if left := regexp.MustCompile(`(?m)^(import|export)\b.*`).FindAllString(script, -1); left != nil {
		t.Errorf("left as they are: %q", left)
	}
	exported := map[string][]string{}
	module := regexp.MustCompile(`(?ms)^modules\['([^']+)'\] = .*?^return { (.*?) };\n}\)\(\);`)
	for _, m := range module.FindAllStringSubmatch(script, -1) {
		for name := range strings.SplitSeq(m[2], ", ") {
			name, _, _ = strings.Cut(name, ":")
			exported[m[1]] = append(exported[m[1]], name)
		}
		delete(sources, m[1])
		imports := regexp.MustCompile(`(?m)^const {([^}]+)} = modules\['([^']+)'\];`)
		for _, i := range imports.FindAllStringSubmatch(m[0], -1) {
			for name := range strings.SplitSeq(strings.TrimRight(strings.TrimSpace(i[1]), ","), ",") {
				name, _, _ = strings.Cut(strings.TrimSpace(name), ":")
				if !slices.Contains(exported[i[2]], name) {
					t.Errorf("%s imports %s, which %s does not export before it", m[1], name, i[2])
				}
			}
		}
	}
	for name := range sources {
		t.Errorf("%s is not in the page", name)
	}
}
