// Package infotext formats the "name:value" lines of INFO. Each subsystem uses it to write its own section.
package infotext
