package sqltable

import "strings"

// Statement is the sink's own SQL, which runs once for each record.
type Statement struct {
	Text Template
	// Verb is the first word, in upper case.
	Verb string
	// InKeyOrder is true if the records of a key must keep their order when the topic gains partitions.
	InKeyOrder bool
}

// Update tells how a record changes the existing row of its key, as in ON CONFLICT DO UPDATE.
type Update struct {
	// Set has the assignments. For MySQL, none reads a column that an earlier one sets.
	Set []Assignment
	// If is the condition under which the row changes, or nil.
	If Template
}

// Assignment gives a column a value.
type Assignment struct {
	Column string
	Value  Template
}

// Template is SQL in the dialect of a database, with references to values.
type Template []Piece

// Piece is a text of a Template, or a reference if Name is set.
type Piece struct {
	Text string
	// Name is a field of the record, or with Stored a column of the existing row.
	Name   string
	Stored bool
}

// Render returns the SQL, with the result of write in place of each reference.
func (t Template) Render(write func(Piece) string) string {
	var b strings.Builder
	for _, p := range t {
		if p.Name == "" {
			b.WriteString(p.Text)
		} else {
			b.WriteString(write(p))
		}
	}
	return b.String()
}

// References returns the pieces that are references.
func (t Template) References() (list []Piece) {
	for _, p := range t {
		if p.Name != "" {
			list = append(list, p)
		}
	}
	return list
}

// RunsStatement reports whether the effect of a record is up to the user's SQL. Such a record must be
// applied exactly once, and does not tell what the table should have. s may be nil.
func (s *Spec) RunsStatement() bool { return s != nil && (s.Statement != nil || s.Update != nil) }

// MayInsert reports whether a record can add a row.
func (s *Spec) MayInsert() bool {
	return s.Statement == nil || s.Statement.Verb != "UPDATE" && s.Statement.Verb != "DELETE"
}

// NeedsKeyOrder reports whether the records of a key must be written in their order.
func (s *Spec) NeedsKeyOrder() bool {
	return len(s.Key) > 0 || s.Statement != nil && s.Statement.InKeyOrder
}
