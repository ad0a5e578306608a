package localgroup

import (
	"fmt"
	"os"
	"slices"
	"strconv"
)

// firstDirectory returns the number of the first node's directory in parent; the others follow it. The directories are
// named after the ports on which the group was founded, and stay in use when the ports change.
func firstDirectory(parent string, firstPort int) (int, error) {
	entries, err := os.ReadDir(parent)
	if err != nil && !os.IsNotExist(err) {
		return 0, err
	}
	var found []int
	for _, entry := range entries {
		number, err := strconv.Atoi(entry.Name())
		if err == nil && newNode(0, parent, number).hasLog() {
			found = append(found, number)
		}
	}
	if len(found) == 0 {
		return firstPort, nil
	}
	lowest, highest := slices.Min(found), slices.Max(found)
	switch {
	case lowest >= firstPort && highest < firstPort+groupSize:
		return firstPort, nil
	case highest-lowest < groupSize:
		return lowest, nil
	case slices.Contains(found, firstPort):
		return firstPort, nil
	}
	return 0, fmt.Errorf("%s holds several groups, with nodes on the ports %v; choose one with --port, which is %d "+
		"less than its first port", parent, found, nodeOffset)
}
