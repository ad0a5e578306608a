// Package upgrade takes each kind of deployment from the previous release to this source tree, one process at a time
// and in the order that docs/operations/upgrade.md gives. A client writes throughout. It must make progress after every
// step, and find all acknowledged writes at the end.
//
// The file previous-release names the commit to start from. Its programs are built from the repository's history, and
// kept in the user's cache directory. A source tree without that history lacks them, as it may lack any program.
package upgrade
