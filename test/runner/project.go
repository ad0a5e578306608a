package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// sourceFolders are the top-level folders with Go code. All but dist belong to the main module.
var sourceFolders = []string{"bench", "cmd", "dist", "docs", "internal", "redistest", "test"}

// A project is the checkout that is being tested, which is the working directory.
type project struct {
	files   []string // below sourceFolders when the run began, sorted, with slashes
	scratch string   // temporary folder for the run's builds
}

func openProject() (*project, error) {
	files, err := listFiles()
	if err != nil {
		return nil, err
	}
	scratch, err := os.MkdirTemp("", "vermilion-test")
	if err != nil {
		return nil, err
	}
	return &project{files: files, scratch: scratch}, nil
}

func (p *project) close() { os.RemoveAll(p.scratch) }

func listFiles() ([]string, error) {
	var files []string
	for _, folder := range sourceFolders {
		err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				files = append(files, filepath.ToSlash(path))
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("list the project's files: %w", err)
		}
	}
	slices.Sort(files)
	return files, nil
}

// A packageSet is a list of packages, each named by its folder, as in "internal/net/resp".
type packageSet []string

// testedPackages returns the packages of the main module that have tests.
func (p *project) testedPackages() packageSet {
	var all packageSet
	for _, file := range p.files {
		if strings.HasSuffix(file, "_test.go") && !inTree(file, "dist") {
			all = append(all, filepath.ToSlash(filepath.Dir(file)))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// inTree reports whether path is root or lies below it.
func inTree(path, root string) bool { return path == root || strings.HasPrefix(path, root+"/") }

// in returns the packages of s that are in the given trees, in the order of the trees. "go test" starts packages in the
// order of its arguments, so the slowest should come first.
func (s packageSet) in(trees ...string) packageSet {
	var found packageSet
	for _, tree := range trees {
		for _, pkg := range s {
			if inTree(pkg, tree) && !slices.Contains(found, pkg) {
				found = append(found, pkg)
			}
		}
	}
	return found
}

// except returns the packages of s that are in none of the given trees.
func (s packageSet) except(trees ...string) packageSet {
	excluded := s.in(trees...)
	return slices.DeleteFunc(slices.Clone(s), func(pkg string) bool { return slices.Contains(excluded, pkg) })
}

// first returns s with the packages in the given trees moved to the front.
func (s packageSet) first(trees ...string) packageSet {
	return append(s.in(trees...), s.except(trees...)...)
}

// patterns returns the packages as arguments of the go command.
func (s packageSet) patterns() []string {
	var patterns []string
	for _, pkg := range s {
		patterns = append(patterns, "./"+pkg)
	}
	return patterns
}

// withFinalCheck appends a phase that fails if the tests have left files in the source tree. A server that a test
// starts must save into the test's own folder.
func (p *project) withFinalCheck(phases []phase) []phase {
	check := phase{name: "no files left behind", run: func(*job) error {
		files, err := listFiles()
		if err != nil {
			return err
		}
		left := slices.DeleteFunc(files, func(file string) bool {
			_, known := slices.BinarySearch(p.files, file)
			return known
		})
		if len(left) > 0 {
			return fmt.Errorf("the tests left %s", strings.Join(left, ", "))
		}
		return nil
	}}
	for _, earlier := range phases {
		check.after = append(check.after, earlier.name)
	}
	return append(phases, check)
}
