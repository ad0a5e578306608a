package cli

import "os"

// paint returns text with attributes, numbered as terminals do; without them if the user wants no colours
// (no-color.org).
func paint(attributes, text string) string {
	if os.Getenv("NO_COLOR") != "" {
		return text
	}
	return "\x1b[" + attributes + "m" + text + "\x1b[0m"
}
