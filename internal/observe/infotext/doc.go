// Package infotext writes the lines of INFO. Each part of the server writes its own section with it.
package infotext
