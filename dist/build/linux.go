package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // registers itself, as the next one does
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm"

	"vermilion/internal/base/version"
)

// linuxPackages builds the deb and rpm packages for a Linux platform.
func (b *builder) linuxPackages(p platform, manuals map[string][]byte) error {
	root := filepath.Join(b.work, "root-"+p.arch)
	if err := b.installInto(root, p, manuals); err != nil {
		return err
	}
	for format, details := range map[string]nfpm.Overridables{"deb": b.debian(), "rpm": b.redHat()} {
		contents, err := contentsOf(root, format)
		if err != nil {
			return err
		}
		details.Contents = contents
		info := nfpm.WithDefaults(&nfpm.Info{
			Overridables: details,
			Name:         "vermilion", Arch: p.arch, Platform: p.os,
			Version: b.version, VersionSchema: "none",
			Section: "database", Priority: "optional", License: "BSD-3-Clause",
			Maintainer: "The Vermilion developers <vermilion@localhost>",
			Description: "Redis-compatible server, Sentinel and tools, written in Go\n" +
				"A multithreaded server with the commands, protocol, configuration and file formats of Redis " +
				version.Redis + ".",
			MTime: b.time, DisableGlobbing: true,
		})
		if format == "rpm" {
			info.Release = "1"
		}
		if err := b.writePackage(format, info); err != nil {
			return fmt.Errorf("%s: %w", format, err)
		}
	}
	return nil
}

func (b *builder) writePackage(format string, info *nfpm.Info) error {
	if err := nfpm.PrepareForPackager(info, format); err != nil {
		return err
	}
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	var data bytes.Buffer
	if err := packager.Package(info, &data); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(b.out, packager.ConventionalFileName(info)), data.Bytes(), 0o644)
}

// debian returns the metadata that lets the package replace Debian's Redis packages. It declares Conflicts rather than
// Replaces, so apt removes one before it installs the other. The epoch 5 matches Debian's redis-server.
func (b *builder) debian() (o nfpm.Overridables) {
	for _, name := range []string{"redis", "redis-server", "redis-sentinel", "redis-tools"} {
		o.Conflicts = append(o.Conflicts, name)
		o.Provides = append(o.Provides, name+" (= 5:"+version.Redis+")")
	}
	o.Depends = []string{"init-system-helpers", "passwd"}
	o.Scripts = nfpm.Scripts{
		PostInstall: b.file("debian/postinst"), PreRemove: b.file("debian/prerm"), PostRemove: b.file("debian/postrm"),
	}
	return o
}

// redHat returns the metadata that lets the package replace the redis package of Fedora and related distributions.
func (b *builder) redHat() (o nfpm.Overridables) {
	o.Conflicts = []string{"redis", "valkey-compat-redis"}
	o.Provides = []string{"redis = " + version.Redis}
	o.Depends = []string{"shadow-utils", "systemd"}
	o.Scripts = nfpm.Scripts{PreRemove: b.file("rpm/preun")}
	o.RPM.Scripts.PostTrans = b.file("rpm/posttrans")
	o.RPM.BuildHost = "localhost"
	return o
}

// monitoringFiles are the paths under dist of the alert rules and the dashboard.
var monitoringFiles = []string{"helm/vermilion/files/alerts.yaml", "helm/vermilion/files/dashboard.json"}

// file returns the path of a file under dist.
func (b *builder) file(name string) string {
	return filepath.Join(b.root, "dist", filepath.FromSlash(name))
}

// installInto copies all files of a package into the staging directory root, at their installed paths.
func (b *builder) installInto(root string, p platform, manuals map[string][]byte) error {
	programs, err := b.compile(p)
	if err != nil {
		return err
	}
	for from, to := range map[string]string{
		programs:                      "usr/bin",
		b.file("root"):                ".",
		filepath.Join(b.root, "docs"): "usr/share/doc/vermilion/docs",
	} {
		if err := os.CopyFS(filepath.Join(root, to), os.DirFS(from)); err != nil {
			return err
		}
	}
	texts, err := b.configurations()
	if err != nil {
		return err
	}
	for _, name := range monitoringFiles {
		texts["usr/share/vermilion/"+filepath.Base(name)], err = os.ReadFile(b.file(name))
		if err != nil {
			return err
		}
	}
	license, err := os.ReadFile(filepath.Join(b.root, "LICENSE"))
	if err != nil {
		return err
	}
	texts["usr/share/doc/vermilion/copyright"] = license
	notices, err := b.thirdPartyNotices(p)
	if err != nil {
		return err
	}
	texts["usr/share/doc/vermilion/"+noticesFile] = notices
	for name, page := range manuals {
		texts["usr/share/man/man1/"+name+".gz"] = compress(page)
	}
	names, err := b.programNames()
	if err != nil {
		return err
	}
	// bash-completion loads a script by the name of the program.
	for _, name := range names {
		texts["usr/share/bash-completion/completions/"+name] = completion(name)
	}
	for path, text := range texts {
		path = filepath.Join(root, filepath.FromSlash(path))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func compress(text []byte) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write(text) // writing to a bytes.Buffer cannot fail
	_ = z.Close()
	return b.Bytes()
}

// configurations returns redis.conf and sentinel.conf, adapted for the systemd services and keyed by installed path.
// The maintainer scripts copy them to /etc/redis if they are missing there. They are not conffiles, because apt would
// then prompt about local changes.
func (b *builder) configurations() (map[string][]byte, error) {
	texts := map[string][]byte{}
	for name, lines := range map[string]map[string]string{
		"redis.conf": {
			"bind": "127.0.0.1 -::1", "dir": "/var/lib/redis", "logfile": "/var/log/redis/redis-server.log",
			"pidfile": "/run/redis/redis-server.pid",
		},
		"sentinel.conf": {
			"logfile": "/var/log/redis/redis-sentinel.log", "pidfile": "/run/sentinel/redis-sentinel.pid",
		},
	} {
		text, err := os.ReadFile(filepath.Join(b.root, name))
		if err != nil {
			return nil, err
		}
		if texts["usr/share/vermilion/"+name], err = setParameters(string(text), maps.Clone(lines)); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return texts, nil
}

// setParameters sets the given parameters in a configuration file by replacing their "name value" or "#name value"
// lines.
func setParameters(text string, values map[string]string) ([]byte, error) {
	var out bytes.Buffer
	for line := range strings.Lines(text) {
		name, _, _ := strings.Cut(strings.TrimPrefix(line, "#"), " ")
		if value, ok := values[name]; ok {
			line = name + " " + value + "\n"
			delete(values, name)
		}
		out.WriteString(line)
	}
	if len(values) > 0 {
		return nil, fmt.Errorf("no line to replace for the parameters %v", values)
	}
	return out.Bytes(), nil
}

// contentsOf lists the files under root as the contents of a package.
func contentsOf(root, format string) (contents files.Contents, err error) {
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		c := &files.Content{Source: path, Destination: "/" + filepath.ToSlash(name), Type: files.TypeFile}
		if rest, ok := strings.CutPrefix(c.Destination, "/lib/"); ok && format == "rpm" {
			c.Destination = "/usr/lib/" + rest
		}
		if d.Type() == fs.ModeSymlink {
			c.Type = files.TypeSymlink
			c.Source, err = os.Readlink(path)
		} else if strings.HasPrefix(c.Destination, "/etc/") {
			c.Type = files.TypeConfigNoReplace
		}
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		c.FileInfo = &files.ContentFileInfo{Mode: permissions(info)}
		if strings.HasPrefix(c.Destination, "/etc/default/") { // environment files hold passwords
			c.FileInfo.Mode = 0o600
		}
		contents = append(contents, c)
		return nil
	})
	return contents, err
}
