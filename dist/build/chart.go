package main

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
)

// chart writes the Helm chart in the format of "helm package", which is not reproducible. If image is not empty, it
// becomes the chart's default.
func (b *builder) chart(image string) error {
	dir := filepath.Join(b.work, "chart")
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(b.root, "dist", "helm", "vermilion"))); err != nil {
		return err
	}
	if image != "" {
		if err := setImage(filepath.Join(dir, "values.yaml"), image); err != nil {
			return err
		}
	}
	file, err := os.Create(filepath.Join(b.out, fmt.Sprintf("vermilion-%s-chart.tgz", b.version)))
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // on success, the file is closed below
	z := gzip.NewWriter(file)
	t := archive{tar.NewWriter(z), b.time}
	if err := t.addTree(dir, "vermilion"); err != nil {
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

// setImage replaces the image in the chart's values file. It edits the text, because the comments and the layout are
// the documentation that "helm show values" prints.
func setImage(file, image string) error {
	repository, err := name.NewRepository(image, name.StrictValidation)
	if err != nil {
		return fmt.Errorf("-image %s: %w", image, err)
	}
	values, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	const format = "\nimage:\n  registry: %q\n  repository: %s\n"
	local := fmt.Sprintf(format, "", "vermilion")
	before, after, found := strings.Cut(string(values), local)
	if !found {
		return fmt.Errorf("values.yaml lacks %q", local)
	}
	published := fmt.Sprintf(format, repository.RegistryStr(), repository.RepositoryStr())
	return os.WriteFile(file, []byte(before+published+after), 0o644)
}
