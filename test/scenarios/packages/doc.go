// Package packages is the scene in which a Debian machine gets Vermilion's package, over Debian's Redis or over
// nothing, and gives it back.
//
// The machine is a small Debian in a folder, which test/install-debian makes. systemd-nspawn boots it with a systemd
// and a network of its own; what is written there is gone when it ends.
package packages
