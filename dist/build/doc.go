// Build creates Vermilion's release artifacts from the working tree:
//
//	go -C dist run ./build                      all platforms, into bin/packages
//	go -C dist run ./build -only linux/amd64
//	go -C dist run ./build -tag v0.2.0 -image registry.example.com/vermilion      a release; see RELEASING.md
//
//	vermilion_VERSION_amd64.deb           replaces Debian's redis-server, redis-tools and redis-sentinel
//	vermilion-VERSION-1.x86_64.rpm        the equivalent for Fedora and related distributions
//	vermilion-VERSION-linux-amd64.tar.gz  binaries and configuration files, for each platform
//	vermilion-VERSION-image-amd64.tar     a container image in OCI and Docker format
//	vermilion-VERSION-chart.tgz           the Helm chart
//	vermilion-VERSION.spdx.json           the software bill of materials (SBOM), in SPDX format
//	SHA256SUMS
//
// VERSION is the project's version followed by the commit time, for example 0.2.0+20261222180000.
//
// Every directory under cmd is a program and is included in all artifacts, together with the license notices of the
// third-party code that is linked in. The deb and rpm packages also contain manual pages generated from --help, and the
// files under dist/root at the same paths. To add a systemd service, add its unit there.
//
// The image also has the files under dist/image, Go's time zone database, and Debian 12's static BusyBox, which apt
// downloads from the machine's own sources. A release needs the version that is pinned by its hash. Other builds take
// the version that Debian offers, unless the pinned one is cached, and leave the images out if there is none. The image
// and the SBOM record the version. The repository's Dockerfile gets the same files with -layer.
//
// The build is reproducible: the same commit and versions of Go and BusyBox produce the same bytes on any machine. All
// timestamps are the commit time, or SOURCE_DATE_EPOCH if it is set.
package main
