package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// platform is a GOOS and GOARCH pair.
type platform struct{ os, arch string }

func (p platform) String() string { return p.os + "/" + p.arch }

// buildEnv returns the environment in which the go command targets p.
func (p platform) buildEnv() []string {
	return append(os.Environ(), "CGO_ENABLED=0", "GOOS="+p.os, "GOARCH="+p.arch)
}

// platforms lists the supported platforms.
var platforms = []platform{
	{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "arm64"}, {"freebsd", "amd64"}, {"windows", "amd64"},
}

func main() {
	out := flag.String("o", "", "output `directory` (default bin/packages)")
	only := flag.String("only", "", "comma-separated `platforms` to build for (default all)")
	flag.Parse()
	if err := run(*out, *only); err != nil {
		fmt.Fprintln(os.Stderr, "build:", err)
		os.Exit(1)
	}
}

func run(out, only string) error {
	src, err := findSource()
	if err != nil {
		return err
	}
	wanted, err := parsePlatforms(only)
	if err != nil {
		return err
	}
	if out == "" {
		out = filepath.Join(src.root, "bin", "packages")
	}
	// Remove the files of earlier builds, which would otherwise be listed in SHA256SUMS.
	if err := os.RemoveAll(out); err != nil {
		return err
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "vermilion-packages")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work) //nolint:errcheck // at worst, a temporary directory remains
	b := newBuilder(src, out, work)
	if err := b.build(wanted); err != nil {
		return err
	}
	return writeChecksums(out)
}

func parsePlatforms(only string) ([]platform, error) {
	if only == "" {
		return platforms, nil
	}
	var chosen []platform
	for name := range strings.SplitSeq(only, ",") {
		i := slices.IndexFunc(platforms, func(p platform) bool { return p.String() == name })
		if i < 0 {
			return nil, fmt.Errorf("unsupported platform %q; the supported platforms are %v", name, platforms)
		}
		chosen = append(chosen, platforms[i])
	}
	return chosen, nil
}

// builder builds the artifacts for one source tree and writes them to the directory out.
type builder struct {
	source
	out, work string
	programs  map[platform]string // directories of the compiled programs
	notices   map[platform][]byte // cached results of thirdPartyNotices
}

func newBuilder(src source, out, work string) *builder {
	return &builder{source: src, out: out, work: work, programs: map[platform]string{}, notices: map[platform][]byte{}}
}

func (b *builder) build(wanted []platform) error {
	manuals, err := b.manuals(platform{runtime.GOOS, runtime.GOARCH})
	if err != nil {
		return err
	}
	for _, p := range wanted {
		fmt.Println("building for", p)
		if err := b.tarball(p); err != nil {
			return fmt.Errorf("tarball for %s: %w", p, err)
		}
		if p.os != "linux" {
			continue
		}
		if err := b.linuxPackages(p, manuals); err != nil {
			return fmt.Errorf("packages for %s: %w", p, err)
		}
		if err := b.image(p); err != nil {
			return fmt.Errorf("image for %s: %w", p, err)
		}
	}
	if err := b.chart(); err != nil {
		return fmt.Errorf("chart: %w", err)
	}
	return b.writeSBOM(wanted)
}

func writeChecksums(dir string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var sums strings.Builder
	for _, f := range files {
		data, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(data), f.Name())
		fmt.Printf("%6.1f MB  %s\n", float64(len(data))/1e6, filepath.Join(dir, f.Name()))
	}
	return os.WriteFile(filepath.Join(dir, "SHA256SUMS"), []byte(sums.String()), 0o644)
}
