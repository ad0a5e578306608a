// Command redis-check-aof validates append-only files and can truncate a corrupt tail.
package main

import (
	"io"
	"os"

	"vermilion/internal/tools/check/aof"
	"vermilion/internal/tools/check/rdb"
)

func main() {
	p := aof.Program{Args: os.Args, In: os.Stdin, Out: os.Stdout}
	p.CheckPreamble = func(name string, r io.Reader, out io.Writer, progress func(int64)) (int64, error) {
		return rdb.Check(out, name, r, progress)
	}
	os.Exit(p.Run())
}
