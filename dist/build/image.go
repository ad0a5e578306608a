package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"vermilion/internal/base/version"
)

// imageUser is the UID and GID of the user redis in dist/image/etc. It matches the official images of Redis and Valkey,
// so existing volumes can be reused.
const imageUser = 999

// image writes the container image for a platform. It has the programs, BusyBox, the time zones and the files under
// dist/image.
func (b *builder) image(p platform) error {
	img, err := b.imageFor(p)
	if err != nil {
		return err
	}
	dir := filepath.Join(b.work, "image-"+p.arch)
	path, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	name := "vermilion:" + version.Vermilion
	if err := path.AppendImage(img, layout.WithPlatform(v1.Platform{OS: p.os, Architecture: p.arch}),
		layout.WithAnnotations(map[string]string{
			"io.containerd.image.name":          "docker.io/library/" + name,
			"org.opencontainers.image.ref.name": name,
		})); err != nil {
		return err
	}
	if err := writeDockerManifest(dir, name, img); err != nil {
		return err
	}
	file, err := os.Create(filepath.Join(b.out, fmt.Sprintf("vermilion-%s-image-%s.tar", b.version, p.arch)))
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // on success, the file is closed below
	t := archive{tar.NewWriter(file), b.time}
	if err := t.addTree(dir, ""); err != nil {
		return err
	}
	if err := t.Close(); err != nil {
		return err
	}
	return file.Close()
}

// writeDockerManifest adds manifest.json to the OCI layout in dir, because some versions of "docker load" cannot read
// the OCI index.
func writeDockerManifest(dir, name string, img v1.Image) error {
	manifest, err := img.Manifest()
	if err != nil {
		return err
	}
	blob := func(d v1.Descriptor) string { return "blobs/" + d.Digest.Algorithm + "/" + d.Digest.Hex }
	d := tarball.Descriptor{Config: blob(manifest.Config), RepoTags: []string{name}}
	for _, layer := range manifest.Layers {
		d.Layers = append(d.Layers, blob(layer))
	}
	text, err := json.Marshal(tarball.Manifest{d})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "manifest.json"), text, 0o644)
}

func (b *builder) imageFor(p platform) (v1.Image, error) {
	files, err := b.imageFiles(p)
	if err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(files)), nil
	}, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	img, err := mutate.Append(mutate.MediaType(empty.Image, types.OCIManifestSchema1), mutate.Addendum{
		Layer: layer, History: v1.History{Created: v1.Time{Time: b.time}, CreatedBy: toolName},
	})
	if err != nil {
		return nil, err
	}
	config, err := img.ConfigFile()
	if err != nil {
		return nil, err
	}
	config = config.DeepCopy()
	config.OS = p.os
	config.Architecture = p.arch
	config.Created = v1.Time{Time: b.time}
	// The Dockerfile repeats these settings, and test/containers compares the two images. There is no user, because the
	// entry point needs root to take over the working directory.
	config.Config = v1.Config{
		Entrypoint:   []string{"docker-entrypoint.sh"},
		Cmd:          []string{"redis-server"},
		Env:          []string{"PATH=/usr/local/bin:/usr/bin"},
		WorkingDir:   "/data",
		Volumes:      map[string]struct{}{"/data": {}},
		ExposedPorts: map[string]struct{}{"6379/tcp": {}},
		Labels: map[string]string{
			"org.opencontainers.image.title":    "Vermilion",
			"org.opencontainers.image.version":  b.version,
			"org.opencontainers.image.licenses": "BSD-3-Clause AND GPL-2.0-only AND LGPL-2.1-or-later",
		},
	}
	return mutate.ConfigFile(mutate.ConfigMediaType(img, types.OCIConfigJSON), config)
}

// writeLayer writes the files of the image for the machine's architecture as a tar archive. The Dockerfile unpacks it.
func (b *builder) writeLayer(file string) error {
	files, err := b.imageFiles(platform{"linux", runtime.GOARCH})
	if err != nil {
		return err
	}
	return os.WriteFile(file, files, 0o644)
}

// imageFiles returns the image's single layer as a tar archive.
func (b *builder) imageFiles(p platform) ([]byte, error) {
	busyBox, err := b.unpackBusyBox(p)
	if err != nil {
		return nil, err
	}
	programs, err := b.compileTarget(target{platform: p, image: true})
	if err != nil {
		return nil, err
	}
	notices, err := b.thirdPartyNotices(p)
	if err != nil {
		return nil, err
	}
	var data bytes.Buffer
	t := archive{tar.NewWriter(&data), b.time}
	const docs, busyBoxDocs = "usr/share/doc/vermilion/", "usr/share/doc/busybox-static/"
	err = errors.Join(
		addImageDirectories(t),
		b.addTimeZones(t),
		t.addTree(filepath.Join(b.root, "dist", "image"), ""),
		t.addTree(programs, "usr/local/bin"),
		t.addFile(filepath.Join(b.root, "LICENSE"), docs+"copyright"),
		t.addBytes(docs+noticesFile, notices),
		t.addFile(filepath.Join(busyBox.dir, "bin", "busybox"), "usr/bin/busybox"),
		t.addFile(filepath.Join(busyBox.dir, busyBoxDocs, "copyright"), busyBoxDocs+"copyright"),
		t.addBytes(busyBoxDocs+"SOURCE", busyBox.notice()),
		addImageLinks(t),
		t.Close(),
	)
	return data.Bytes(), err
}

// addImageDirectories adds /data, and the standard directories in which configuration files and mounts expect to put
// things.
func addImageDirectories(t archive) error {
	errs := []error{
		// Any user can write to a new volume, which takes its owner and mode from here.
		t.add(tar.Header{Name: "data/", Typeflag: tar.TypeDir, Mode: 0o1777, Uid: imageUser, Gid: imageUser}),
		t.add(tar.Header{Name: "tmp/", Typeflag: tar.TypeDir, Mode: 0o1777}),
	}
	for _, name := range []string{"run/", "usr/local/etc/", "var/", "var/lib/", "var/log/"} {
		errs = append(errs, t.add(tar.Header{Name: name, Typeflag: tar.TypeDir, Mode: 0o755}))
	}
	return errors.Join(append(errs, t.addLink("var/run", "../run"))...)
}

// addTimeZones adds Go's copy of the time zone database, for the variable TZ. Unlike the build tag timetzdata, the
// files also serve BusyBox, and do not require every package to be compiled a second time.
func (b *builder) addTimeZones(t archive) error {
	goroot, err := output(b.root, "go", "env", "GOROOT")
	if err != nil {
		return err
	}
	zones, err := zip.OpenReader(filepath.Join(goroot, "lib", "time", "zoneinfo.zip"))
	if err != nil {
		return fmt.Errorf("reading the time zones: %w", err)
	}
	defer zones.Close() //nolint:errcheck // the file is only read
	for _, zone := range zones.File {
		data, err := fs.ReadFile(zones, zone.Name)
		if err != nil {
			return fmt.Errorf("reading the time zones: %w", err)
		}
		if err := t.addBytes("usr/share/zoneinfo/"+zone.Name, data); err != nil {
			return err
		}
	}
	return nil
}

// addImageLinks adds the other names of the image's programs.
func addImageLinks(t archive) error {
	errs := []error{t.addLink("bin", "usr/bin")}
	for _, name := range applets {
		errs = append(errs, t.addLink("usr/bin/"+name, "busybox"))
	}
	for _, name := range []string{"benchmark", "check-aof", "check-rdb", "cli", "sentinel", "server"} {
		errs = append(errs, t.addLink("usr/local/bin/valkey-"+name, "redis-"+name))
	}
	return errors.Join(errs...)
}
