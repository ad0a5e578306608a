package main

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// sourceFolders are the top-level directories that contain Go code.
var sourceFolders = []string{"cmd", "dist", "docs", "internal", "redistest", "test"}

// moduleOf returns the directory of the module to which a pattern such as "./test/smoke" belongs.
func moduleOf(pattern string) string {
	for _, dir := range []string{"dist", "test"} {
		if inTree(pattern, "./"+dir) {
			return dir
		}
	}
	return "."
}

// goCommand returns the command line that applies a verb such as "test" to packages of one module. The patterns are
// relative to the root of the project, where the command starts.
func goCommand(verb string, flags []string, patterns ...string) []string {
	dir := moduleOf(patterns[0])
	if dir == "." {
		return slices.Concat([]string{"go", verb}, flags, patterns)
	}
	args := append([]string{"go", verb, "-C", dir}, flags...)
	for _, pattern := range patterns {
		args = append(args, "."+strings.TrimPrefix(pattern, "./"+dir))
	}
	return args
}

// A project is the checkout under test, located in the working directory.
type project struct {
	files []string // all files in sourceFolders at the start of the run; sorted, slash-separated
	stamp string   // changes whenever a file of the checkout does
	bin   string   // absolute path of the directory for the programs that the tests start
}

func openProject() (*project, error) {
	files, err := listFiles()
	if err != nil {
		return nil, err
	}
	stamp, err := stampFiles()
	if err != nil {
		return nil, fmt.Errorf("look for changed files: %w", err)
	}
	// The programs stay, so that the next run need not link them again, and its tests see the same paths.
	bin, err := filepath.Abs(filepath.Join("bin", "test"))
	return &project{files: files, stamp: stamp, bin: bin}, err
}

// stampFiles returns a hash of the names, sizes and modification times of the files in the checkout. That is how the
// go command recognizes the files that a test has read.
func stampFiles() (string, error) {
	hash := sha256.New()
	err := filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (path == "bin" || path == ".git"):
			return filepath.SkipDir
		case entry.IsDir():
			return nil
		}
		info, err := entry.Info()
		if err == nil {
			fmt.Fprintln(hash, path, info.Size(), info.Mode(), info.ModTime().UnixNano())
		}
		return err
	})
	return hex.EncodeToString(hash.Sum(nil)), err
}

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

// A packageSet is a list of packages, each named by its directory, as in "internal/net/resp".
type packageSet []string

// testedPackages returns the packages that have tests.
func (p *project) testedPackages() packageSet {
	var all packageSet
	for _, file := range p.files {
		if strings.HasSuffix(file, "_test.go") {
			all = append(all, filepath.ToSlash(filepath.Dir(file)))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// packagesOf returns the keys of a map by package.
func packagesOf[T any](m map[string]T) packageSet { return slices.Sorted(maps.Keys(m)) }

// inTree reports whether path is the directory dir or is inside it.
func inTree(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }

// within returns the packages of s that are in the given directory trees, ordered by tree. A run starts its packages in
// their order, so the slowest trees should be listed first.
func (s packageSet) within(trees ...string) packageSet {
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

// except returns the packages of s that are in none of the given directory trees.
func (s packageSet) except(trees ...string) packageSet {
	excluded := s.within(trees...)
	return slices.DeleteFunc(slices.Clone(s), func(pkg string) bool { return slices.Contains(excluded, pkg) })
}

// prioritize returns s with the packages in the given directory trees moved to the front.
func (s packageSet) prioritize(trees ...string) packageSet {
	return append(s.within(trees...), s.except(trees...)...)
}

// patterns returns the packages as arguments for the go command.
func (s packageSet) patterns() []string {
	var patterns []string
	for _, pkg := range s {
		patterns = append(patterns, "./"+pkg)
	}
	return patterns
}

// withFinalCheck appends a phase that fails if the tests have left new files in the source tree. Servers started by a
// test must write their files to that test's temporary directory.
func (p *project) withFinalCheck(phases []phase) []phase {
	check := phase{name: "no files left behind", run: func(*job) error {
		files, err := listFiles()
		if err != nil {
			return err
		}
		newFiles := slices.DeleteFunc(files, func(file string) bool {
			_, existed := slices.BinarySearch(p.files, file)
			return existed
		})
		if len(newFiles) > 0 {
			return fmt.Errorf("the tests left %s", strings.Join(newFiles, ", "))
		}
		return nil
	}}
	return thenAlone(phases, check)
}
