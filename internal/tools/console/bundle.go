package console

import (
	"bytes"
	"fmt"
	"path"
	"regexp"
	"strings"
)

var (
	commentLine = regexp.MustCompile(`(?m)^[\t ]*//.*\n`)
	importLine  = regexp.MustCompile(`(?m)^import ([^;]+) from '([^']+)';`)
	exportLine  = regexp.MustCompile(`(?m)^export (?:default|((?:async )?(?:const|class|function\*?) (\w+)))`)
)

// bundle makes one script of the page's modules, since a browser loads and runs one file faster than fifty. Each module
// becomes a function that returns what it exports, and stands behind those that it imports:
//
//	import { h } from './ui.js';          modules['/a.js'] = (() => {
//	export const title = () => h('h1');   const { h } = modules['/ui.js'];
//	                                      const title = () => h('h1');
//	                                      return { title };
//	                                      })();
//
// Comments that have lines of their own are left out: they are an eighth of the modules.
//
// The modules run after the browser has drawn what is in index.html, which it would else do after them. A page in the
// background is not drawn, so there they run at once.
//
// sources are the modules by their paths, main is the one that begins.
func bundle(sources map[string][]byte, main string) []byte {
	script := bytes.NewBufferString("const modules = {};\nconst begin = () => {\n")
	added := map[string]bool{}
	var add func(name string)
	add = func(name string) {
		if added[name] {
			return
		}
		added[name] = true
		code := commentLine.ReplaceAllString(string(sources[name]), "")
		body := importLine.ReplaceAllStringFunc(code, func(line string) string {
			part := importLine.FindStringSubmatch(line)
			from := path.Join(path.Dir(name), part[2])
			add(from)
			return fmt.Sprintf("const %s = modules['%s'];", imported(part[1]), from)
		})
		var exports []string
		body = exportLine.ReplaceAllStringFunc(body, func(line string) string {
			part := exportLine.FindStringSubmatch(line)
			if part[1] == "" {
				exports = append(exports, "default: byDefault")
				return "const byDefault ="
			}
			exports = append(exports, part[2])
			return part[1]
		})
		fmt.Fprintf(script, "modules['%s'] = (() => {\n%s\nreturn { %s };\n})();\n",
			name, body, strings.Join(exports, ", "))
	}
	add(main)
	script.WriteString("};\ndocument.hidden ? begin() : requestAnimationFrame(() => setTimeout(begin));\n")
	return script.Bytes()
}

// imported turns the names of an import into those of a declaration.
func imported(names string) string {
	if all, found := strings.CutPrefix(names, "* as "); found {
		return all
	}
	if strings.HasPrefix(names, "{") {
		return strings.ReplaceAll(names, " as ", ": ")
	}
	return "{ default: " + names + " }"
}
