package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// The flags of the builds that tests run in. Each one compiles most of the project again, so there are few.
var (
	plainBuild      = []string(nil)
	invariantsBuild = []string{"-tags", "invariants"}
	// checkedBuild finds data races and broken invariants, and runs about ten times slower.
	checkedBuild = []string{"-race", "-tags", "invariants"}
	// releaseBuild is what users get.
	releaseBuild = []string{"-pgo=auto"}
)

// buildEnv returns the environment that a build needs.
func buildEnv(flags []string) []string {
	if slices.Contains(flags, "-race") {
		return []string{"CGO_ENABLED=1"} // the race detector is written in C
	}
	return nil
}

// A server is a build of redis-server that black-box suites share.
type server struct {
	path  string
	flags []string
	// suiteFlags build the suites themselves. Some suites are also the tool that they test, such as redis-migrate.
	suiteFlags []string
}

// server names a build of redis-server. Its method build makes it.
func (p *project) server(name string, flags []string) *server {
	return &server{path: filepath.Join(p.scratch, name, "redis-server"), flags: flags}
}

func (s *server) build(j *job) error {
	args := slices.Concat([]string{"go", "build", "-o", s.path}, s.flags, []string{"./cmd/redis-server"})
	return j.exec(command{env: buildEnv(s.flags), args: args})
}

// buildSetting is the environment variable that makes a test build the same server by itself; see package oracle.
func (s *server) buildSetting() string { return "VERMILION_BUILD=" + strings.Join(s.flags, " ") }

func install(j *job) error { return j.exec(words("test/install-tools"), words("test/install-servers")) }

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
