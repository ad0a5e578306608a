// Package upgrade takes each kind of deployment from the previous release to this source tree, one process at a time
// and in the order that docs/operations/upgrade.md gives. A client writes throughout. It must make progress after every
// step, and find all acknowledged writes at the end.
package upgrade
