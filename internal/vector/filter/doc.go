// Package filter is the language of VSIM's option FILTER: an expression that is true or false of the JSON attributes of
// an element.
//
//	.year >= 1980 and .year < 1990 and .genre in ["action", "drama"]
//
// Compile turns the text into a Program, a list of steps for a machine with a stack. A Matcher runs that for one
// element after the other, and allocates nothing:
//
//	.year >= 1980 and .rating > 7       field year | 1980 | >= | field rating | 7 | > | and
//
// Attributes are not decoded as a whole. A field is looked for among those of the outermost object, and what is passed
// over is not checked. If a field is missing, or is an object, the element does not match, whatever the rest of the
// expression says: `.a or .b` needs both.
//
// Values are numbers, texts, null and lists. True is 1, false is 0. A comparison of two different kinds is one of
// numbers, where a text is the number that it spells, or 0.
package filter
