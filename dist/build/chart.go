package main

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
)

// chart writes the Helm chart in the format of "helm package", which is not reproducible.
func (b *builder) chart() error {
	file, err := os.Create(filepath.Join(b.out, fmt.Sprintf("vermilion-%s-chart.tgz", b.version)))
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // on success, the file is closed below
	z := gzip.NewWriter(file)
	t := archive{tar.NewWriter(z), b.time}
	if err := t.addTree(filepath.Join(b.root, "dist", "helm", "vermilion"), "vermilion"); err != nil {
		return err
	}
	if err := t.addFile(filepath.Join(b.root, "LICENSE"), "vermilion/LICENSE"); err != nil {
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
