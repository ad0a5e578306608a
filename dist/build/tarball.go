package main

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"
)

// tarball writes an archive with one directory that holds a platform's binaries, configuration files and licenses.
func (b *builder) tarball(p platform) error {
	programs, err := b.compile(p)
	if err != nil {
		return err
	}
	folder := fmt.Sprintf("vermilion-%s-%s-%s", b.version, p.os, p.arch)
	file, err := os.Create(filepath.Join(b.out, folder+".tar.gz"))
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // on success, the file is closed below
	z := gzip.NewWriter(file)
	t := archive{tar.NewWriter(z), b.time}
	if err := t.addTree(programs, folder); err != nil {
		return err
	}
	for _, name := range monitoringFiles {
		if err := t.addFile(b.file(name), folder+"/"+path.Base(name)); err != nil {
			return err
		}
	}
	for _, name := range []string{"LICENSE", "README.md", "redis.conf", "sentinel.conf"} {
		if err := t.addFile(filepath.Join(b.root, name), folder+"/"+name); err != nil {
			return err
		}
	}
	notices, err := b.thirdPartyNotices(p)
	if err != nil {
		return err
	}
	if err := t.addBytes(folder+"/"+noticesFile, notices); err != nil {
		return err
	}
	if err := t.Close(); err != nil {
		return err
	}
	if err := z.Close(); err != nil {
		return err
	}
	return file.Close()
}

// archive writes reproducible tar files, which do not depend on the current time or user.
type archive struct {
	*tar.Writer
	time time.Time
}

func (a archive) add(h tar.Header) error {
	h.ModTime, h.Format = a.time, tar.FormatPAX
	return a.WriteHeader(&h)
}

// addBytes adds a regular file with the given content.
func (a archive) addBytes(name string, data []byte) error {
	if err := a.add(tar.Header{Typeflag: tar.TypeReg, Name: name, Size: int64(len(data)), Mode: 0o644}); err != nil {
		return err
	}
	_, err := a.Write(data)
	return err
}

func (a archive) addLink(name, target string) error {
	return a.add(tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: target, Mode: 0o777})
}

// addTree adds the files under dir in lexical order, with the path prefix name. It writes no entries for directories.
func (a archive) addTree(dir, name string) error {
	return filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, err := filepath.Rel(dir, file)
		if err != nil {
			return err
		}
		return a.addFile(file, path.Join(name, filepath.ToSlash(rel)))
	})
}

func (a archive) addFile(file, name string) error {
	info, err := os.Lstat(file)
	if err != nil {
		return err
	}
	if info.Mode().Type() == fs.ModeSymlink {
		target, err := os.Readlink(file)
		if err != nil {
			return err
		}
		return a.addLink(name, target)
	}
	h := tar.Header{Typeflag: tar.TypeReg, Name: name, Size: info.Size(), Mode: int64(permissions(info))}
	if err := a.add(h); err != nil {
		return err
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	_, err = io.Copy(a, f)
	return err
}

// permissions returns the normalized mode of a packaged file. Modes in the source tree depend on the umask of the user
// who checked it out.
func permissions(info fs.FileInfo) fs.FileMode {
	if info.Mode()&0o100 != 0 {
		return 0o755
	}
	return 0o644
}
