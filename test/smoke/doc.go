// Package smoke takes a small dataset with every data type through each major feature once, with real processes. It is
// part of the quick run, so its tests run in parallel and use no programs but the project's own. The other suites test
// the same features in depth, and compare them with Redis.
package smoke
