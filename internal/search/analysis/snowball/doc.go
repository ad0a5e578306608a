// Package snowball is the Go runtime of the Snowball stemming language (https://snowballstem.org). Its subpackages are
// the stemmers for the ten languages that the module github.com/blevesearch/snowballstem lacks. They need this newer
// runtime, because they call methods that the runtime of that module does not have.
//
// The script generate.sh produces all other Go files here from the Snowball sources. Their license is in COPYING.
package snowball
