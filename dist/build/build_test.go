package main

import (
	"archive/tar"
	"debug/elf"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/validate"

	"vermilion/internal/testutil/oracletest"
)

var linux = []platform{{"linux", "amd64"}, {"linux", "arm64"}}

// testBuilder returns a builder that takes its binaries from the directory programs instead of compiling them, and has
// a stand-in for BusyBox.
func testBuilder(t *testing.T, programs string) *builder {
	t.Helper()
	src, err := findSource()
	if err != nil {
		t.Fatal(err)
	}
	src.time, src.version = time.Unix(1e9, 0).UTC(), "0.1.0+1"
	b := newBuilder(src, t.TempDir(), t.TempDir())
	busyBox := t.TempDir()
	files := fstest.MapFS{"bin/busybox": {Mode: 0o755}, "usr/share/doc/busybox-static/copyright": {}}
	if err := os.CopyFS(busyBox, files); err != nil {
		t.Fatal(err)
	}
	for _, p := range linux {
		b.programs[target{platform: p}] = programs + "/"
		b.programs[target{platform: p, image: true}] = programs + "/"
		b.busyBox[p] = busyBoxPackage{dir: busyBox, version: "1+b1", source: "1", glibc: "2"}
	}
	return b
}

// makePackages builds packages whose only program is a shell script, and returns their directory.
func makePackages(t *testing.T) (dir string) {
	t.Helper()
	programs := t.TempDir()
	if err := os.WriteFile(filepath.Join(programs, "redis-server"), []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("redis-server", filepath.Join(programs, "redis-sentinel")); err != nil {
		t.Fatal(err)
	}
	b := testBuilder(t, programs)
	for _, p := range linux {
		manuals := map[string][]byte{"redis-server.1": b.manual("redis-server", "a test", "")}
		if err := b.linuxPackages(p, manuals); err != nil {
			t.Fatal(err)
		}
		if err := b.tarball(p); err != nil {
			t.Fatal(err)
		}
		if err := b.image(p); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.chart(""); err != nil {
		t.Fatal(err)
	}
	if err := writeChecksums(b.out); err != nil {
		t.Fatal(err)
	}
	return b.out
}

func TestPackages(t *testing.T) {
	dir := makePackages(t)
	t.Run("reproducible", func(t *testing.T) {
		defer syscall.Umask(syscall.Umask(0o077)) // a stricter umask than usual
		if a, b := read(t, dir, "SHA256SUMS"), read(t, makePackages(t), "SHA256SUMS"); a != b {
			t.Errorf("the second build produced different bytes:\n%s\n%s", a, b)
		}
	})
	t.Run("checksums", func(t *testing.T) {
		check := exec.Command("sha256sum", "--check", "--quiet", "SHA256SUMS")
		check.Dir = dir
		if out, err := check.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	t.Run("notices", func(t *testing.T) {
		const name = "vermilion-0.1.0+1-linux-amd64"
		notices, err := exec.Command("tar", "-xzOf", filepath.Join(dir, name+".tar.gz"), name+"/"+noticesFile).Output()
		if err != nil {
			t.Fatal(err)
		}
		for _, title := range []string{
			"Go runtime and standard library",
			"github.com/klauspost/compress/LICENSE",
			module + "/internal/search/analysis/snowball/COPYING",
		} {
			if !strings.Contains(string(notices), "\n"+title+"\n") {
				t.Errorf("the notices lack %s", title)
			}
		}
	})
	t.Run("alerts and dashboard", func(t *testing.T) {
		for folder, command := range map[string]string{
			"vermilion-0.1.0+1-linux-amd64/": "tar -tzf *-linux-amd64.tar.gz",
			"/usr/share/vermilion/":          "dpkg-deb --contents *_amd64.deb",
		} {
			oracletest.Program(t, strings.Fields(command)[0])
			list := exec.Command("sh", "-c", command)
			list.Dir = dir
			files, err := list.Output()
			for _, name := range []string{"alerts.yaml", "dashboard.json"} {
				if !strings.Contains(string(files), folder+name+"\n") {
					t.Errorf("%s does not list %s (%v)", command, folder+name, err)
				}
			}
		}
	})
	t.Run("chart", func(t *testing.T) {
		chart := filepath.Join(dir, "vermilion-0.1.0+1-chart.tgz")
		list := exec.Command("tar", "-tzf", chart, "vermilion/Chart.yaml", "vermilion/templates/_helpers.tpl")
		if out, err := list.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	t.Run("image", func(t *testing.T) {
		unpacked := t.TempDir()
		untar(t, filepath.Join(dir, "vermilion-0.1.0+1-image-arm64.tar"), unpacked)
		index, err := layout.ImageIndexFromPath(unpacked)
		if err != nil {
			t.Fatal(err)
		}
		if err := validate.Index(index); err != nil {
			t.Error(err)
		}
	})
}

// TestSBOM uses the test binary as the packaged program, since it also has Go build information.
func TestSBOM(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	programs := t.TempDir()
	if err := os.Symlink(self, filepath.Join(programs, "redis-server")); err != nil {
		t.Fatal(err)
	}
	b := testBuilder(t, programs)
	if err := b.writeSBOM(linux); err != nil {
		t.Fatal(err)
	}
	var doc spdxDocument
	if err := json.Unmarshal([]byte(read(t, b.out, "vermilion-0.1.0+1.spdx.json")), &doc); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"stdlib", "github.com/google/go-containerregistry", "busybox-static", "glibc"} {
		if !slices.ContainsFunc(doc.Packages, func(p spdxPackage) bool { return p.Name == want && p.Version != "" }) {
			t.Errorf("%s is missing in %+v", want, doc.Packages)
		}
	}
}

// TestBusyBox checks that Debian still offers the pinned packages, and that a damaged file in the cache is not used.
func TestBusyBox(t *testing.T) {
	if testing.Short() {
		t.Skip("downloads from Debian; included in the full test run")
	}
	oracletest.Program(t, "apt-get")
	b := testBuilder(t, "")
	b.release = true
	clear(b.busyBox)
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	damaged := fstest.MapFS{"vermilion/busybox-static-" + busyBoxHashes["amd64"] + ".deb": {}}
	if err := os.CopyFS(cache, damaged); err != nil {
		t.Fatal(err)
	}
	for p, want := range map[platform]elf.Machine{linux[0]: elf.EM_X86_64, linux[1]: elf.EM_AARCH64} {
		unpacked, err := b.unpackBusyBox(p)
		if err != nil {
			t.Fatal(err)
		}
		program, err := elf.NewFile(strings.NewReader(read(t, unpacked.dir, "bin/busybox")))
		if err != nil {
			t.Fatal(err)
		}
		if program.Machine != want || program.Section(".interp") != nil {
			t.Errorf("BusyBox for %s is not a static program for %s", p, want)
		}
	}
}

// Without apt the image is left out, but a package with other contents stops a release.
func TestBusyBoxIsRefused(t *testing.T) {
	b := testBuilder(t, "")
	b.release = true
	clear(b.busyBox)
	programs := t.TempDir()
	t.Setenv("PATH", programs)
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	if _, err := b.unpackBusyBox(linux[0]); !errors.Is(err, errNoBusyBox) {
		t.Errorf("without apt: %v", err)
	}
	script := "#!/bin/sh\necho other >busybox-static_" + strings.ReplaceAll(busyBoxVersion, ":", "%3a") + "_amd64.deb\n"
	if err := os.WriteFile(filepath.Join(programs, "apt-get"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	_, err := b.unpackBusyBox(linux[0])
	if err == nil || errors.Is(err, errNoBusyBox) || !strings.Contains(err.Error(), "SHA-256") {
		t.Errorf("with another package: %v", err)
	}
}

// When Debian has replaced the pinned package, a build that is not a release uses the new one and records its versions.
func TestBusyBoxIsReplaced(t *testing.T) {
	oracletest.Program(t, "dpkg-deb")
	const control = `Package: busybox-static
Version: 1:9-1+b2
Source: busybox (1:9-1)
Built-Using: glibc (= 8-3)
Architecture: amd64
Maintainer: Nobody <nobody@example.com>
Description: a later version
`
	const apt = `#!/bin/sh
		case $* in
		*download*=*) exit 100 ;;
		*download*) dpkg-deb --nocheck --build "${0%/*}/package" busybox-static_9_amd64.deb ;;
		esac`
	dir := t.TempDir()
	files := fstest.MapFS{
		"package/DEBIAN/control": {Data: []byte(control)},
		"apt-get":                {Data: []byte(apt), Mode: 0o755},
	}
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	b := testBuilder(t, "")
	clear(b.busyBox)
	t.Setenv("PATH", dir+string(filepath.ListSeparator)+os.Getenv("PATH"))
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	unpacked, err := b.unpackBusyBox(linux[0])
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"busybox-static 1:9-1+b2.\n", "busybox=1:9-1 glibc=8-3\n"} {
		if notice := string(unpacked.notice()); !strings.Contains(notice, want) {
			t.Errorf("the notice lacks %q:\n%s", want, notice)
		}
	}
}

// TestReproducibleBinaries checks that the same source compiles to the same bytes in different directories. It builds
// one representative program.
func TestReproducibleBinaries(t *testing.T) {
	if testing.Short() {
		t.Skip("recompiles the standard library; included in the full test run")
	}
	const program = "redis-check-aof"
	var compiled []string
	for range 2 {
		b := testBuilder(t, "")
		dir := t.TempDir()
		files := exec.Command("sh", "-ec",
			`git ls-files -z go.mod go.sum internal "cmd/$1" | xargs -0 cp --parents -t "$0"`,
			dir, program)
		files.Dir = b.root
		if out, err := files.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		b.root = dir
		clear(b.programs)
		programs, err := b.compile(linux[0])
		if err != nil {
			t.Fatal(err)
		}
		compiled = append(compiled, read(t, programs, program))
	}
	if compiled[0] != compiled[1] {
		t.Error("the binaries built in two directories differ")
	}
}

func read(t *testing.T, dir, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func untar(t *testing.T, file, dir string) {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for r := tar.NewReader(f); ; {
		h, err := r.Next()
		if err == io.EOF {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, h.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestParsePlatforms(t *testing.T) {
	got, err := parsePlatforms("linux/arm64,windows/amd64")
	if err != nil || !slices.Equal(got, []platform{platforms[1], platforms[4]}) {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := parsePlatforms("linux"); err == nil || !strings.Contains(err.Error(), "linux/amd64") {
		t.Errorf("the error does not list the supported platforms: %v", err)
	}
}

func TestSetParameters(t *testing.T) {
	const text = "# port is a number\nport 1\n#dir /tmp\n"
	got, err := setParameters(text, map[string]string{"port": "2", "dir": "/var"})
	if want := "# port is a number\nport 2\ndir /var\n"; err != nil || string(got) != want {
		t.Errorf("%q, %v, want %q", got, err, want)
	}
	if _, err := setParameters(text, map[string]string{"hz": "1"}); err == nil {
		t.Error("setting a missing parameter did not fail")
	}
}
