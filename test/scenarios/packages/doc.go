// Package packages tests installing and removing Vermilion's Debian package, both on a clean machine and on one that
// has Debian's Redis.
//
// The machine is a minimal Debian directory tree created by test/install-debian. It boots under systemd-nspawn with its
// own systemd and network, and all changes are discarded at shutdown.
package packages
