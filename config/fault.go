package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Fault is a validation error or a warning, with its position.
type Fault struct {
	// Place is the file, the environment variable or the flag.
	Place string `json:"place"`
	// Line and Column count from 1. Both are 0 if Place is not a file. Column is also 0 if the line
	// alone locates the fault.
	Line   int `json:"line,omitempty"`
	Column int `json:"column,omitempty"`
	// Key is the key concerned, from the top of the file.
	Key string `json:"key"`
	// Message says what is wrong and what is expected.
	Message string `json:"message"`
	// Excerpt has the line of a SQL script, and a line with a caret below Column. It may be empty.
	Excerpt string `json:"excerpt,omitempty"`
}

// String is the fault in one line.
func (f Fault) String() string {
	place := f.Place
	if f.Line > 0 {
		place = fmt.Sprintf("%s:%d", place, f.Line)
	}
	if f.Column > 0 {
		place = fmt.Sprintf("%s:%d", place, f.Column)
	}
	if f.Key == "" {
		return place + ": " + f.Message
	}
	return place + ": " + f.Key + ": " + f.Message
}

// InvalidError lists all validation errors of a configuration, in file order. Its text has one line
// for each error, followed by any excerpt.
type InvalidError struct {
	Faults []Fault
}

// Error implements error.
func (e *InvalidError) Error() string {
	var lines []string
	for _, f := range e.Faults {
		lines = append(lines, strings.ReplaceAll(f.String(), "\n", " "))
		if f.Excerpt != "" {
			lines = append(lines, f.Excerpt)
		}
	}
	return strings.Join(lines, "\n")
}

func invalid(faults []Fault) *InvalidError { return &InvalidError{inFileOrder(faults)} }

// inFileOrder returns faults sorted by position and without repetitions. Those of the environment
// and the flags come first.
func inFileOrder(faults []Fault) []Fault {
	return slices.Compact(slices.SortedStableFunc(slices.Values(faults), func(a, b Fault) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	}))
}
