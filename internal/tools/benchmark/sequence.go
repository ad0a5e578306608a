package benchmark

import (
	"slices"
	"strconv"
)

// maxSequence is the maximum number of commands in a sequence, counting repetitions.
const maxSequence = 100_000

// parseSequence parses a sequence, which is one or more commands that are benchmarked together. The commands are
// separated by ";" arguments. A number before a command is its repeat count.
func parseSequence(args []string) (command, error) {
	var lines [][]string
	for len(args) > 0 {
		end := slices.Index(args, ";")
		if end < 0 {
			end = len(args)
		}
		line := args[:end]
		args = args[min(end+1, len(args)):]
		if len(line) == 0 {
			continue
		}
		times := 1
		if count := line[0]; count != "" && count[0] >= '1' && count[0] <= '9' {
			var err error
			if times, err = strconv.Atoi(count); err != nil || len(line) == 1 || times > maxSequence-len(lines) {
				return command{}, messagef("Invalid sequence of commands at \"%s\": a repeat count must be a "+
					"number up to %d, followed by a command", count, maxSequence)
			}
			line = line[1:]
		}
		lines = append(lines, slices.Repeat([][]string{line}, times)...)
	}
	if len(lines) == 0 {
		return command{}, message("Invalid sequence of commands: no command given")
	}
	return command{args: lines[0], rest: lines[1:]}, nil
}
