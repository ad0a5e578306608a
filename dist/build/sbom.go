package main

import (
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// The subset of the SPDX 2.3 schema that the SBOM uses.
type (
	spdxDocument struct {
		Version       string             `json:"spdxVersion"`
		DataLicense   string             `json:"dataLicense"`
		ID            string             `json:"SPDXID"`
		Name          string             `json:"name"`
		Namespace     string             `json:"documentNamespace"`
		Creation      spdxCreation       `json:"creationInfo"`
		Packages      []spdxPackage      `json:"packages"`
		Relationships []spdxRelationship `json:"relationships"`
	}
	spdxCreation struct {
		Created  string   `json:"created"`
		Creators []string `json:"creators"`
	}
	spdxPackage struct {
		ID            string         `json:"SPDXID"`
		Name          string         `json:"name"`
		Version       string         `json:"versionInfo"`
		Download      string         `json:"downloadLocation"`
		FilesAnalyzed bool           `json:"filesAnalyzed"`
		License       string         `json:"licenseDeclared"`
		References    []spdxExternal `json:"externalRefs,omitempty"`
		Comment       string         `json:"comment,omitempty"`
	}
	spdxExternal struct {
		Category string `json:"referenceCategory"`
		Type     string `json:"referenceType"`
		Locator  string `json:"referenceLocator"`
	}
	spdxRelationship struct {
		From string `json:"spdxElementId"`
		Type string `json:"relationshipType"`
		To   string `json:"relatedSpdxElement"`
	}
)

// writeSBOM writes the software bill of materials for the given platforms. It reads the list of modules from the build
// information embedded in each binary.
func (b *builder) writeSBOM(built []platform) error {
	modules := map[string]string{} // module path to version
	for _, p := range built {
		dir, err := b.compile(p)
		if err != nil {
			return err
		}
		programs, err := filepath.Glob(dir + "redis-*")
		if err != nil {
			return err
		}
		for _, program := range programs {
			info, err := buildinfo.ReadFile(program)
			if err != nil {
				return err
			}
			modules["stdlib"] = strings.TrimPrefix(info.GoVersion, "go") // its name in vulnerability databases
			for _, dep := range info.Deps {
				modules[dep.Path] = dep.Version
			}
		}
	}
	const document, product = "SPDXRef-DOCUMENT", "SPDXRef-vermilion"
	name := "vermilion-" + b.version
	doc := spdxDocument{
		Version: "SPDX-2.3", DataLicense: "CC0-1.0", ID: document, Name: name,
		Namespace: "https://spdx.org/spdxdocs/" + name,
		Creation:  spdxCreation{b.time.Format(time.RFC3339), []string{"Tool: " + toolName}},
		Packages: []spdxPackage{{ID: product, Name: "vermilion", Version: b.version, Download: "NOASSERTION",
			License: "BSD-3-Clause"}},
		Relationships: []spdxRelationship{{document, "DESCRIBES", product}},
	}
	for _, path := range slices.Sorted(maps.Keys(modules)) {
		id := "SPDXRef-" + strings.NewReplacer("/", "-", "_", "-").Replace(path)
		doc.Packages = append(doc.Packages, spdxPackage{
			ID: id, Name: path, Version: modules[path], Download: "NOASSERTION", License: "NOASSERTION",
			References: []spdxExternal{{"PACKAGE-MANAGER", "purl", "pkg:golang/" + path + "@" + modules[path]}},
		})
		doc.Relationships = append(doc.Relationships, spdxRelationship{product, "CONTAINS", id})
	}
	for _, p := range built {
		if unpacked, ok := b.busyBox[p]; ok {
			doc.addBusyBox(product, p.arch, unpacked)
		}
	}
	text, err := json.MarshalIndent(doc, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(b.out, name+".spdx.json"), append(text, '\n'), 0o644)
}

// addBusyBox records that the element with the ID parent contains BusyBox for an architecture.
func (d *spdxDocument) addBusyBox(parent, arch string, p busyBoxPackage) {
	purl := func(name, version, arch string) []spdxExternal {
		const format = "pkg:deb/debian/%s@%s?arch=%s&distro=debian-12"
		return []spdxExternal{{"PACKAGE-MANAGER", "purl", fmt.Sprintf(format, name, url.QueryEscape(version), arch)}}
	}
	busyBox := spdxPackage{
		ID: "SPDXRef-busybox-" + arch, Name: "busybox-static", Version: p.version, Download: "NOASSERTION",
		License: "GPL-2.0-only", References: purl("busybox-static", p.version, arch),
		Comment: "Only in the container image for " + arch + ".",
	}
	glibc := spdxPackage{
		ID: "SPDXRef-glibc-" + arch, Name: "glibc", Version: p.glibc, Download: "NOASSERTION",
		License: "LGPL-2.1-or-later", References: purl("glibc", p.glibc, "source"),
	}
	d.Packages = append(d.Packages, busyBox, glibc)
	d.Relationships = append(d.Relationships,
		spdxRelationship{parent, "CONTAINS", busyBox.ID}, spdxRelationship{busyBox.ID, "STATIC_LINK", glibc.ID})
}
