package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// The image's shell is the package busybox-static of Debian 12. Debian's archive drops a version when a point release
// replaces it. Then take the new values from "apt-cache show busybox-static", for each architecture.
const (
	busyBoxVersion = "1:1.35.0-4+deb12u1+b1"
	busyBoxSource  = "1:1.35.0-4+deb12u1" // the version of the source package
	glibcSource    = "2.36-9+deb12u14"    // the field Built-Using
)

// busyBoxHashes holds the SHA-256 hash of the package for each architecture.
var busyBoxHashes = map[string]string{
	"amd64": "3d3fdbe91d4660c873e14b092c213fe81c1da6362daa236eb25d0171eb108744",
	"arm64": "732c9135564fc71337e0e05fb4da4d11e6c28c1834bce3e405e575afef2a52f5",
}

// busyBoxNotice tells the recipients of the image where to get the source, as the licenses require.
const busyBoxNotice = `/usr/bin/busybox is the unmodified program from Debian 12's package busybox-static ` +
	busyBoxVersion + `.
It is a separate program, and no part of it is linked into Vermilion.

BusyBox is licensed under the GNU General Public License, version 2. It is linked statically with the GNU C Library,
which is licensed under the GNU Lesser General Public License, version 2.1 or later. Both texts are in
/usr/share/common-licenses.

The complete source is in two of Debian's source packages. Debian's snapshot archive keeps every version of them. On
Debian 12, with deb-src among the sources of apt, get them with:

    apt-get source busybox=` + busyBoxSource + ` glibc=` + glibcSource + "\n"

// applets are the BusyBox commands that get a link in the image: those for scripts, health checks and debugging. The
// others can be run as "busybox NAME".
var applets = strings.Fields(`[ ash awk base64 basename cat chgrp chmod chown cmp cp cut date dd df diff dirname du echo
	egrep env expr false fgrep find free grep gunzip gzip head hexdump hostname id ip kill killall less ln ls md5sum
	mkdir mkfifo mktemp mv nc netstat nproc nslookup od pidof ping printf ps pwd readlink realpath rm rmdir sed seq sh
	sha1sum sha256sum sleep sort stat su sync tail tar tee test timeout top touch tr true uname uniq vi watch wc wget
	which whoami xargs yes zcat`)

// errNoBusyBox means that apt is missing or does not offer the package, as on other systems than Debian 12.
var errNoBusyBox = errors.New("cannot get busybox-static " + busyBoxVersion + " from Debian 12 with apt")

// unpackBusyBox returns a directory with the files of the BusyBox package for a platform. The package is downloaded
// once, and kept in the user's cache directory.
func (b *builder) unpackBusyBox(p platform) (string, error) {
	if dir := b.busyBox[p]; dir != "" {
		return dir, nil
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	hash := busyBoxHashes[p.arch]
	file := filepath.Join(cache, "vermilion", "busybox-static-"+hash+".deb")
	if checkHash(file, hash) != nil {
		if err := downloadBusyBox(p.arch, file); err != nil {
			return "", err
		}
		if err := checkHash(file, hash); err != nil {
			return "", err
		}
	}
	dir := filepath.Join(b.work, "busybox-"+p.arch)
	if _, err := output("", "dpkg-deb", "-x", file, dir); err != nil {
		return "", err
	}
	b.busyBox[p] = dir
	return dir, nil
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

// downloadBusyBox downloads the package for an architecture to a file.
func downloadBusyBox(arch, file string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(filepath.Dir(file), "apt") // next to the file, so that the package can be renamed
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // at worst, a temporary directory remains
	if err := os.Mkdir(filepath.Join(dir, "lists"), 0o755); err != nil {
		return err
	}
	config := filepath.Join(dir, "apt.conf")
	if err := os.WriteFile(config, fmt.Appendf(nil, aptConfig, arch, dir), 0o644); err != nil {
		return err
	}
	// This fails if any source does, which matters only if the download fails too.
	_, _ = output(dir, "apt-get", "-qq", "-c", config, "update")
	if _, err := output(dir, "apt-get", "-qq", "-c", config, "download", "busybox-static="+busyBoxVersion); err != nil {
		return fmt.Errorf("%w: %w", errNoBusyBox, err)
	}
	name := fmt.Sprintf("busybox-static_%s_%s.deb", strings.ReplaceAll(busyBoxVersion, ":", "%3a"), arch)
	return os.Rename(filepath.Join(dir, name), file)
}
