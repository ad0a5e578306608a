package collation

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// localesDir is where the C library looks for compiled locales.
const localesDir = "/usr/lib/locale"

// FromEnvironment returns the order of the locale named by LC_ALL, LC_COLLATE or LANG, in that precedence. It returns
// nil for bytewise order, which applies to the locales C, POSIX and C.UTF-8, and to locales that are not installed.
func FromEnvironment() *Order {
	for _, variable := range []string{"LC_ALL", "LC_COLLATE", "LANG"} {
		if name := os.Getenv(variable); name != "" {
			o, _ := Load(name) // like the C library, fall back to bytewise order on any error
			return o
		}
	}
	return nil
}

// Load returns the order of a locale such as en_US.UTF-8, or nil if the locale uses bytewise order.
func Load(locale string) (*Order, error) {
	if locale == "C" || locale == "POSIX" {
		return nil, nil
	}
	if strings.Contains(locale, "/") {
		return nil, fmt.Errorf("invalid locale name %q", locale)
	}
	names := []string{locale, normalized(locale)}
	dirs := filepath.SplitList(os.Getenv("LOCPATH"))
	if len(dirs) == 0 {
		if data, err := fromArchive(filepath.Join(localesDir, "locale-archive"), names[1]); err == nil {
			return parse(data)
		}
		dirs = []string{localesDir}
	}
	for _, dir := range dirs {
		for _, name := range names {
			if data, err := os.ReadFile(filepath.Join(dir, name, "LC_COLLATE")); err == nil {
				return parse(data)
			}
		}
	}
	return nil, fmt.Errorf("locale %q: not installed", locale)
}

// normalized returns the locale name with its character set spelled as in compiled locales, such as utf8 for UTF-8.
func normalized(locale string) string {
	language, rest, _ := strings.Cut(locale, ".")
	charset, modifier, modified := strings.Cut(rest, "@")
	if charset == "" {
		return locale
	}
	digits := true
	charset = strings.Map(func(r rune) rune {
		switch {
		case r >= '0' && r <= '9':
			return r
		case r >= 'A' && r <= 'Z':
			r += 'a' - 'A'
		case r < 'a' || r > 'z':
			return -1
		}
		digits = false
		return r
	}, charset)
	if digits {
		charset = "iso" + charset
	}
	if modified {
		modifier = "@" + modifier
	}
	return language + "." + charset + modifier
}

// categoryCollate is glibc's number for the locale category LC_COLLATE.
const categoryCollate = 3

var errFormat = errors.New("not in the format of glibc's locales")

// fromArchive returns the LC_COLLATE data of a locale from a glibc locale archive.
func fromArchive(path, name string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	read := func(at, n uint32) []byte {
		b := make([]byte, n)
		if _, e := f.ReadAt(b, int64(at)); e != nil && err == nil {
			err = fmt.Errorf("%s: %w", path, e)
		}
		return b
	}
	word := binary.NativeEndian.Uint32
	head := read(0, 56)
	if err == nil && word(head) != 0xde020109 {
		err = fmt.Errorf("%s: %w", path, errFormat)
	}
	if err != nil {
		return nil, err
	}
	// The archive's index is a hash table. Each entry holds a hash, the offset of a locale's name, and the offset of a
	// list that gives the position and length of the locale's data for each category.
	table := read(word(head[8:]), 12*word(head[16:]))
	namesAt := word(head[20:])
	names := read(namesAt, word(head[24:]))
	for ; err == nil && len(table) > 0; table = table[12:] {
		at, records := word(table[4:]), word(table[8:])
		if at >= namesAt && bytes.HasPrefix(names[at-namesAt:], append([]byte(name), 0)) && records != 0 {
			record := read(records+4+8*categoryCollate, 8)
			return read(word(record), word(record[4:])), err
		}
	}
	return nil, errors.Join(err, io.EOF)
}

// parse parses a compiled LC_COLLATE file, which starts with a magic number, the number of tables, and their offsets.
func parse(data []byte) (*Order, error) {
	const tables = 6 // the file has more tables, which are not needed
	word := func(at int) int { return int(binary.NativeEndian.Uint32(data[at:])) }
	if len(data) < 8+4*(tables+1) || word(0) != 0x20051014^categoryCollate {
		return nil, errFormat
	}
	at := [tables + 1]int{}
	for i := range at {
		at[i] = word(8 + 4*i)
		if at[i]+4 > len(data) || (i > 0 && at[i] < at[i-1]) {
			return nil, errFormat
		}
	}
	passes := word(at[0])
	if passes == 0 {
		return nil, nil
	}
	data = bytes.Clone(data[:at[tables]])
	table := func(i int) []byte { return data[at[i]:at[i+1]] }
	return &Order{
		passes: passes, rules: table(1), first: table(2), weights: table(3), multiByte: table(4), indirect: table(5),
	}, nil
}
