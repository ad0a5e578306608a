// Package filter implements the expression language of the FILTER option of VSIM, as defined by expr.c in Redis's
// vector-sets module. An expression is a predicate on the JSON attributes of an element:
//
//	.year >= 1980 and .year < 1990 and .genre in ["action", "drama"]
//
// Compile translates an expression to a Program for a stack machine. A Matcher evaluates the program for one element at
// a time, without allocating:
//
//	.year >= 1980 and .rating > 7       field year | 1980 | >= | field rating | 7 | > | and
//
// A Scan evaluates simple programs for 64 elements at a time, using a columnar cache of field values (see Column).
//
// Attributes are parsed lazily. Only top-level fields can be selected, and skipped JSON is not validated. If a field is
// missing or is an object, the element does not match, regardless of the rest of the expression: `.a or .b` requires
// both fields.
//
// Values are numbers, strings, null and lists. True is 1 and false is 0. Unlike in Redis, no value is converted to
// another kind: values of different kinds are unequal and have no order, and arithmetic on anything but numbers gives
// NaN, which is false. Strings are ordered by their bytes, and integers are exact. A string may have the escapes
// of JSON and \'.
package filter
