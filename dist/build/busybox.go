package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// busyBoxVersion is the version of Debian 12's package busybox-static, the image's shell, that a release must have.
// Debian's archive drops a version when a point release replaces it. Then take the new version and hashes from
// "apt-cache show busybox-static/bookworm", for each architecture.
const busyBoxVersion = "1:1.35.0-4+deb12u1+b1"

// busyBoxHashes holds the SHA-256 hash of the pinned package for each architecture.
var busyBoxHashes = map[string]string{
	"amd64": "3d3fdbe91d4660c873e14b092c213fe81c1da6362daa236eb25d0171eb108744",
	"arm64": "732c9135564fc71337e0e05fb4da4d11e6c28c1834bce3e405e575afef2a52f5",
}

// A busyBoxPackage is an unpacked busybox-static.
type busyBoxPackage struct {
	dir           string
	version       string
	source, glibc string // the versions of the source packages
}

// notice tells the recipients of the image where to get the source, as the licenses require.
func (p busyBoxPackage) notice() []byte {
	return fmt.Appendf(nil, busyBoxNotice, p.version, p.source, p.glibc)
}

const busyBoxNotice = `/usr/bin/busybox is the unmodified program from Debian 12's package busybox-static %s.
It is a separate program, and no part of it is linked into Vermilion.

BusyBox is licensed under the GNU General Public License, version 2. It is linked statically with the GNU C Library,
which is licensed under the GNU Lesser General Public License, version 2.1 or later. Both texts are in
/usr/share/common-licenses.

The complete source is in two of Debian's source packages. Debian's snapshot archive keeps every version of them. On
Debian 12, with deb-src among the sources of apt, get them with:

    apt-get source busybox=%s glibc=%s
`

// applets are the BusyBox commands that get a link in the image: those for scripts, health checks and debugging. The
// others can be run as "busybox NAME".
var applets = strings.Fields(`[ ash awk base64 basename cat chgrp chmod chown cmp cp cut date dd df diff dirname du echo
	egrep env expr false fgrep find free grep gunzip gzip head hexdump hostname id ip kill killall less ln ls md5sum
	mkdir mkfifo mktemp mv nc netstat nproc nslookup od pidof ping printf ps pwd readlink realpath rm rmdir sed seq sh
	sha1sum sha256sum sleep sort stat su sync tail tar tee test timeout top touch tr true uname uniq vi watch wc wget
	which whoami xargs yes zcat`)

// errNoBusyBox means that apt is missing or does not offer the package, as on other systems than Debian 12.
var errNoBusyBox = errors.New("cannot get Debian 12's busybox-static with apt")

// unpackBusyBox returns the BusyBox package for a platform.
func (b *builder) unpackBusyBox(p platform) (busyBoxPackage, error) {
	if unpacked, ok := b.busyBox[p]; ok {
		return unpacked, nil
	}
	file, err := b.fetchBusyBox(p.arch)
	if err != nil {
		return busyBoxPackage{}, err
	}
	unpacked := busyBoxPackage{dir: filepath.Join(b.work, "busybox-"+p.arch)}
	if _, err := output("", "dpkg-deb", "-x", file, unpacked.dir); err != nil {
		return busyBoxPackage{}, err
	}
	fields, err := output("", "dpkg-deb", "--show", "--showformat=${Version} ${source:Version} ${Built-Using}", file)
	if err != nil {
		return busyBoxPackage{}, err
	}
	match := busyBoxFields.FindStringSubmatch(fields)
	if match == nil {
		return busyBoxPackage{}, fmt.Errorf("%s does not name the versions of its sources: %q", file, fields)
	}
	unpacked.version = match[1]
	unpacked.source = match[2]
	unpacked.glibc = match[3]
	b.busyBox[p] = unpacked
	return unpacked, nil
}

var busyBoxFields = regexp.MustCompile(`^(\S+) (\S+) .*\bglibc \(= (\S+)\)`)

// fetchBusyBox returns the file of the package for an architecture. The pinned package is kept in the user's cache
// directory. Without it, a build that is not a release takes the version that Debian 12 has now, which apt checks
// against the archive's signature.
func (b *builder) fetchBusyBox(arch string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	hash := busyBoxHashes[arch]
	pinned := filepath.Join(cache, "vermilion", "busybox-static-"+hash+".deb")
	if checkHash(pinned, hash) == nil {
		return pinned, nil
	}
	wanted := "busybox-static/bookworm"
	if b.release {
		wanted = "busybox-static=" + busyBoxVersion
	}
	file, err := downloadPackage(wanted, arch, filepath.Join(b.work, "apt-"+arch))
	if err != nil {
		return "", fmt.Errorf("%w: %w", errNoBusyBox, err)
	}
	if err := checkHash(file, hash); err != nil {
		if b.release {
			return "", err
		}
		fmt.Fprintf(os.Stderr, "build: using %s, which is not the pinned package\n", filepath.Base(file))
		return file, nil
	}
	return file, copyFile(file, pinned)
}

// copyFile copies a file, and creates the directory of the copy.
func copyFile(from, to string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.WriteFile(to, data, 0o644)
}

func checkHash(file, want string) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if got := fmt.Sprintf("%x", sha256.Sum256(data)); got != want {
		return fmt.Errorf("%s has the SHA-256 hash %s, want %s", file, got, want)
	}
	return nil
}

// aptConfig makes apt use the machine's sources for any architecture, without root and without changing its state. The
// arguments are the architecture and a directory.
const aptConfig = `#clear APT::Update;
#clear APT::Architectures;
APT::Architecture "%[1]s";
APT::Architectures { "%[1]s"; };
APT::Sandbox::User "root";
Acquire::Languages "none";
Dir::Cache "%[2]s";
Dir::State::Lists "%[2]s/lists";
Dir::State::status "/dev/null";
`

// downloadPackage downloads a package for an architecture into dir, and returns its file. The name is in apt's syntax.
func downloadPackage(name, arch, dir string) (string, error) {
	if err := os.MkdirAll(filepath.Join(dir, "lists"), 0o755); err != nil {
		return "", err
	}
	config := filepath.Join(dir, "apt.conf")
	if err := os.WriteFile(config, fmt.Appendf(nil, aptConfig, arch, dir), 0o644); err != nil {
		return "", err
	}
	// This fails if any source does, which matters only if the download fails too.
	_, _ = output(dir, "apt-get", "-qq", "-c", config, "update")
	if _, err := output(dir, "apt-get", "-qq", "-c", config, "download", name); err != nil {
		return "", err
	}
	files, err := fs.Glob(os.DirFS(dir), "*.deb")
	if err != nil {
		return "", err
	}
	if len(files) != 1 {
		return "", fmt.Errorf("apt-get download %s wrote %d packages", name, len(files))
	}
	return filepath.Join(dir, files[0]), nil
}
