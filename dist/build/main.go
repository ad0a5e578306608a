package main

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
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

// options holds the command-line flags.
type options struct{ out, only, tag, repository, image, layer string }

func main() {
	var opts options
	flag.StringVar(&opts.out, "o", "", "output `directory` (default bin/packages)")
	flag.StringVar(&opts.only, "only", "", "comma-separated `platforms` to build for (default all)")
	flag.StringVar(&opts.tag, "tag", "", "fail unless the source is ready to be released under this `tag`")
	flag.StringVar(&opts.repository, "repository", "", "with -tag, the `address` that the module path must be")
	flag.StringVar(&opts.image, "image", "", "the `registry/repository` from which the chart pulls the image")
	flag.StringVar(&opts.layer, "layer", "", "write only the files of this machine's image, to this tar `file`")
	flag.Parse()
	if err := run(opts); err != nil {
		fmt.Fprintln(os.Stderr, "build:", err)
		os.Exit(1)
	}
}

func run(opts options) error {
	src, err := findSource()
	if err != nil {
		return err
	}
	if opts.tag != "" {
		if err := errors.Join(checkModule(module, opts.repository), src.checkRelease(opts.tag)); err != nil {
			return err
		}
	}
	wanted, err := parsePlatforms(opts.only)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "vermilion-packages")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work) //nolint:errcheck // at worst, a temporary directory remains
	out := cmp.Or(opts.out, filepath.Join(src.root, "bin", "packages"))
	b := newBuilder(src, out, work)
	b.release = opts.tag != ""
	if opts.layer != "" {
		return b.writeLayer(opts.layer)
	}
	if err := prepareOutput(out); err != nil {
		return err
	}
	if err := b.build(wanted, opts); err != nil {
		return err
	}
	return writeChecksums(out)
}

// artifactName matches the files that a build of any version writes.
var artifactName = regexp.MustCompile(`^(vermilion[-_]\d.*|SHA256SUMS)$`)

// prepareOutput makes dir an empty directory, because all that it holds is listed in SHA256SUMS and published. It
// deletes only the files of earlier builds.
func prepareOutput(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		if f.IsDir() || !artifactName.MatchString(f.Name()) {
			return fmt.Errorf("the output directory %s holds %s, which is not from a build", dir, f.Name())
		}
	}
	for _, f := range files {
		if err := os.Remove(filepath.Join(dir, f.Name())); err != nil {
			return err
		}
	}
	return nil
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
	release   bool                        // the build is for a tag
	programs  map[target]string           // directories of the compiled programs
	busyBox   map[platform]busyBoxPackage // cached results of unpackBusyBox
	notices   map[platform][]byte         // cached results of thirdPartyNotices
}

func newBuilder(src source, out, work string) *builder {
	return &builder{
		source: src, out: out, work: work,
		programs: map[target]string{}, busyBox: map[platform]busyBoxPackage{}, notices: map[platform][]byte{},
	}
}

func (b *builder) build(wanted []platform, opts options) error {
	// The chart comes first, so that an invalid image name is reported before minutes of compilation.
	if err := b.chart(opts.image); err != nil {
		return fmt.Errorf("chart: %w", err)
	}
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
		switch err := b.image(p); {
		case errors.Is(err, errNoBusyBox) && !b.release: // the other artifacts can be built on any system
			fmt.Fprintf(os.Stderr, "build: no image for %s; use the Dockerfile instead: %v\n", p, err)
		case err != nil:
			return fmt.Errorf("image for %s: %w", p, err)
		}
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
