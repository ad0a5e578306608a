package main

import (
	"cmp"
	"strings"

	"vermilion/internal/cmdtable"
)

const (
	syntaxWidth = 100 // columns of a code block
	indent      = "    "
	// maxRepeated is the length of the longest argument that is written twice to show that it can be repeated.
	maxRepeated = 30
)

// formatSyntax returns a command line in the notation that notes/README.md explains.
func formatSyntax(name string, args []cmdtable.Arg) string {
	words := []string{name}
	for _, text := range formatArgs(args, false) {
		if len(indent+text) <= syntaxWidth {
			words = append(words, text) // keep the argument on one line
		} else {
			words = append(words, splitGroups(text)...)
		}
	}
	return fill(words, syntaxWidth, indent)
}

// splitGroups splits a long argument where an optional part or an alternative begins.
func splitGroups(text string) []string {
	return strings.Split(strings.NewReplacer(" [", "\n[", " | ", " |\n").Replace(text), "\n")
}

func formatArgs(args []cmdtable.Arg, alternatives bool) (texts []string) {
	for _, a := range args {
		texts = append(texts, formatArg(a, alternatives))
	}
	return texts
}

// formatArg formats an argument. If it is one of several alternatives, a choice within it needs no brackets of its own.
func formatArg(a cmdtable.Arg, isAlternative bool) string {
	optional, multiple := a.Flags&cmdtable.Optional != 0, a.Flags&cmdtable.Multiple != 0
	var text string
	switch a.Type {
	case cmdtable.TokenArg:
		text = cmp.Or(a.Token, strings.ToUpper(a.Name))
	case cmdtable.Block:
		text = strings.Join(formatArgs(a.Args, false), " ")
	case cmdtable.OneOf:
		text = strings.Join(formatArgs(a.Args, true), " | ")
	default:
		text = cmp.Or(a.Shown, a.Name)
	}
	isChoice := a.Type == cmdtable.OneOf
	if a.Token != "" && a.Type != cmdtable.TokenArg {
		switch {
		case multiple && a.Flags&cmdtable.MultipleToken == 0: // only the value is repeated
			text, multiple = repeated(text, isChoice), false
		case isChoice:
			text = "<" + text + ">"
		}
		text, isChoice = a.Token+" "+text, false
	}
	switch {
	case optional && multiple && !strings.Contains(text, " "):
		return "[" + text + " ...]"
	case optional && multiple:
		return "[" + text + "]..."
	case optional:
		return "[" + text + "]"
	case multiple:
		return repeated(text, isChoice)
	case isChoice && !isAlternative:
		return "<" + text + ">"
	}
	return text
}

// repeated formats an argument that occurs one or more times.
func repeated(text string, isChoice bool) string {
	if isChoice || len(text) > maxRepeated {
		return "<" + text + ">..."
	}
	return text + " [" + text + " ...]"
}

// fill joins words with blanks into lines of at most width columns. The lines after the first begin with prefix.
func fill(words []string, width int, prefix string) string {
	lines := []string{words[0]}
	for _, word := range words[1:] {
		if last := &lines[len(lines)-1]; len(*last)+1+len(word) <= width {
			*last += " " + word
		} else {
			lines = append(lines, prefix+word)
		}
	}
	return strings.Join(lines, "\n")
}
