package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// Compiler flags for each build variant. There are few variants, because each one recompiles most of the project.
var (
	plainBuild      = []string(nil)
	invariantsBuild = []string{"-tags", "invariants"}
	// checkedBuild detects data races and invariant violations, and runs about ten times slower.
	checkedBuild = []string{"-race", "-tags", "invariants"}
	// releaseBuild uses the same flags as the released binaries.
	releaseBuild = []string{"-pgo=auto"}
)

// buildEnv returns the environment variables required for building with the given flags.
func buildEnv(flags []string) []string {
	if slices.Contains(flags, "-race") {
		return []string{"CGO_ENABLED=1"} // the race detector is written in C
	}
	return nil
}

// A server is a redis-server binary that is built once and shared by the black-box suites.
type server struct {
	path  string
	flags []string
	// suiteFlags are the flags for compiling the test suites themselves. They matter because some suites also run as
	// the tool under test, such as redis-migrate.
	suiteFlags []string
}

// server returns the description of a redis-server build with the given flags. Call its build method to compile it.
func (p *project) server(name string, flags []string) *server {
	return &server{path: filepath.Join(p.scratch, name, "redis-server"), flags: flags}
}

func (s *server) build(j *job) error {
	args := slices.Concat([]string{"go", "build", "-o", s.path}, s.flags, []string{"./cmd/redis-server"})
	return j.exec(command{env: buildEnv(s.flags), args: args})
}

// buildSetting returns the environment variable assignment that makes a test compile the same server on its own; see
// package oracle.
func (s *server) buildSetting() string { return "VERMILION_BUILD=" + strings.Join(s.flags, " ") }

// installs the tools and reference servers that the tests need.
func install(j *job) error { return j.exec(words("test/install-tools"), words("test/install-servers")) }

// fails if any source file is not formatted with gofmt.
func checkFormat(j *job) error {
	files, err := j.output(command{args: append([]string{"gofmt", "-l"}, sourceFolders...)})
	if err != nil {
		return fmt.Errorf("gofmt: %w\n%s", err, files)
	}
	if files != "" {
		return fmt.Errorf("not formatted by gofmt: %s", strings.Join(strings.Fields(files), ", "))
	}
	return nil
}
