package shell

import (
	"bytes"
	"fmt"
	"strings"
	"text/tabwriter"

	"vermilion/internal/net/resp"
)

// IsRaftStatus reports whether args is the command whose reply AppendRaftStatus can format.
func IsRaftStatus(args []string) bool {
	return len(args) == 2 && strings.EqualFold(args[0], "raft") && strings.EqualFold(args[1], "status")
}

// AppendRaftStatus appends the reply to RAFT STATUS to dst, with one line for each field and then a table of the
// members. ok is false if v is another reply, such as an error.
func AppendRaftStatus(dst []byte, v *resp.Value) (_ []byte, ok bool) {
	out := bytes.NewBuffer(dst)
	w := tabwriter.NewWriter(out, 0, 0, len(gap), ' ', 0)
	var members []resp.Value
	for name, value := range pairs(*v) {
		if name == "members" {
			members, ok = value.Elems, true
		} else {
			fmt.Fprintf(w, "%s\t%s\n", name, statusCell(&value))
		}
	}
	for i, member := range members {
		var titles, cells []string
		for name, value := range pairs(member) {
			titles, cells = append(titles, name), append(cells, statusCell(&value))
		}
		if i == 0 {
			fmt.Fprintf(w, "\n%s\n", strings.Join(titles, "\t"))
		}
		fmt.Fprintln(w, strings.Join(cells, "\t"))
	}
	if !ok {
		return dst, false
	}
	_ = w.Flush() // a buffer cannot fail
	return out.Bytes(), true
}

func statusCell(v *resp.Value) string {
	if v.Type == resp.TypeInt {
		return fmt.Sprint(v.Int)
	}
	if text := formatCell(v); text != "" {
		return text
	}
	return "-"
}
