package main

import (
	"os"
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
	releaseBuild = []string{"-pgo=cmd/redis-server/release.pgo"}
)

// goFlags returns the value of GOFLAGS for all runs. It changes no compiler flag for the packages of the programs, so
// the runs share those compilations with each other, and with a plain "go build" or "go test".
func goFlags() string {
	flags := []string{
		os.Getenv("GOFLAGS"),
		"-pgo=off",                 // dist/build would compile everything again; the full run tests the release build
		"-vet=off",                 // would be repeated for each build variant; the linters include it
		"-buildvcs=false",          // fails in a checkout that belongs to another user
		"'-toolexec=env GOGC=400'", // the compiler is faster with less garbage collection
	}
	// These large client libraries are used only by tests, and compile twice as fast without inlining.
	for _, library := range []string{"redis/go-redis", "hibiken/asynq", "chromedp", "go-json-experiment"} {
		flags = append(flags, "'-gcflags=github.com/"+library+"/...=-dwarf=false -l'")
	}
	return strings.TrimSpace(strings.Join(flags, " "))
}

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
	// withTools is set if the other programs are built into the same directory. Otherwise, suites build their own.
	withTools bool
}

// server returns the description of a redis-server build with the given flags. Call its build method to compile it.
func (p *project) server(name string, flags []string) *server {
	return &server{path: filepath.Join(p.bin, name, "redis-server"), flags: flags, withTools: flags == nil}
}

func (s *server) build(j *job) error {
	programs := "./cmd/redis-server"
	if s.withTools {
		programs = "./cmd/..."
	}
	// Linking is much faster without debug information, which stack traces do not need.
	args := []string{"go", "build", "-ldflags=-w", "-o", filepath.Dir(s.path) + "/"}
	args = slices.Concat(args, s.flags, []string{programs})
	return j.exec(command{env: buildEnv(s.flags), args: args})
}

// buildSetting returns the environment variable assignment that makes a test compile the same server on its own; see
// package oracle.
func (s *server) buildSetting() string { return "VERMILION_BUILD=" + strings.Join(s.flags, " ") }

// install installs the tools and reference servers that the tests need.
var install = commands("test/install-tools", "test/install-servers", "test/install-frameworks", "test/install-helm")
