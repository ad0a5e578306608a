package script

import (
	"bytes"
	"fmt"
	"strings"

	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
)

// Flags are the flags that a script or function declares, such as no-writes.
type Flags uint8

// Script flags. Declared is set for functions and for scripts with a shebang line. A script without a shebang line
// cannot declare flags, so if Declared is not set, the absence of the other flags says nothing about what the script
// does.
const (
	NoWrites Flags = 1 << iota
	AllowOOM
	AllowStale
	NoCluster
	AllowCrossSlot
	Declared
)

var flagNames = []struct {
	flag Flags
	name string
}{
	{NoWrites, "no-writes"},
	{AllowOOM, "allow-oom"},
	{AllowStale, "allow-stale"},
	{NoCluster, "no-cluster"},
	{AllowCrossSlot, "allow-cross-slot-keys"},
}

// Names returns the names of the flags that are set.
func (f Flags) Names() (names []string) {
	for _, n := range flagNames {
		if f&n.flag != 0 {
			names = append(names, n.name)
		}
	}
	return names
}

// flagByName returns the flag with the given name, or 0.
func flagByName(name string) Flags {
	for _, n := range flagNames {
		if n.name == name {
			return n.flag
		}
	}
	return 0
}

// ParseFlags parses the shebang line of a script, such as "#!lua flags=no-writes,allow-oom". length is the length of
// that line in bytes, or 0 if there is none. The text of a returned error is sent to the client unchanged.
func ParseFlags(body []byte) (flags Flags, length int, err error) {
	if !bytes.HasPrefix(body, []byte("#!")) {
		return 0, 0, nil
	}
	length = bytes.IndexByte(body, '\n')
	if length < 0 {
		return 0, 0, fmt.Errorf("ERR Invalid script shebang")
	}
	if flags, err = parseShebang(string(body[:length])); err != nil {
		return 0, 0, fmt.Errorf("%w%s", err, textfile.Hint(body[:length]))
	}
	return flags, length, nil
}

func parseShebang(line string) (flags Flags, err error) {
	list, ok := words.Strings(line)
	if !ok || len(list) == 0 {
		return 0, fmt.Errorf("ERR Invalid engine in script shebang")
	}
	if list[0] != "#!lua" {
		return 0, fmt.Errorf("ERR Unexpected engine in script shebang: %s", list[0])
	}
	flags = Declared
	for _, word := range list[1:] {
		names, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return 0, fmt.Errorf("ERR Unknown lua shebang option: %s", word)
		}
		for name := range strings.SplitSeq(names, ",") {
			flag := flagByName(name)
			if flag == 0 && names != "" {
				return 0, fmt.Errorf("ERR Unexpected flag in script shebang: %s", name)
			}
			flags |= flag
		}
	}
	return flags, nil
}
