// Package helm has the tests that render the Helm chart in the directory vermilion. Those that install it are in
// test/kubernetes.
package helm
