package cli

import "os"

// colorize wraps text in the given ANSI SGR attributes, unless NO_COLOR is set (see no-color.org).
func colorize(attributes, text string) string {
	if os.Getenv("NO_COLOR") != "" {
		return text
	}
	return "\x1b[" + attributes + "m" + text + "\x1b[0m"
}
