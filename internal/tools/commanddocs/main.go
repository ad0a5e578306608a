// Command commanddocs generates the command reference in docs/reference/commands. Run it in the root of the repository:
//
//	go run ./internal/tools/commanddocs
//
// The pages are made from the command table, the lists in availability.go and provisional.go, and the handwritten text
// in notes/. The file notes/README.md opens the index, and each other file there belongs to the page of the same name:
// it has the title and the introduction, followed by sections such as "## STTL, SPTTL". The entry of a command ends
// with all sections that name it, in their order. Every entry must state its reply; notes_test.go defines which ones
// need more.
//
// The suite test/reference compares the pages with real servers and runs their examples.
package main

import (
	"fmt"
	"os"
	"path/filepath"
)

const outputDir = "docs/reference/commands"

func main() {
	if err := writePages(); err != nil {
		fmt.Fprintln(os.Stderr, "commanddocs:", err)
		os.Exit(1)
	}
}

func writePages() error {
	pages, err := generate()
	if err != nil {
		return err
	}
	for name, text := range pages {
		if err := os.WriteFile(filepath.Join(outputDir, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// generate returns the text of all pages by their file names.
func generate() (map[string]string, error) {
	families, err := loadFamilies()
	if err != nil {
		return nil, err
	}
	introduction, err := notes.ReadFile("notes/README.md")
	if err != nil {
		return nil, err
	}
	pages := map[string]string{"README.md": indexPage(string(introduction), families)}
	for _, f := range families {
		pages[f.file] = f.page()
	}
	return pages, nil
}
