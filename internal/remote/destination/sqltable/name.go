package sqltable

import "strings"

// Name is the name of a table. An empty Schema stands for the search path, or for the
// database of a MySQL URL.
type Name struct{ Schema, Table string }

// String returns the name in standard SQL.
func (n Name) String() string {
	if n.Schema == "" {
		return Quote(n.Table)
	}
	return Quote(n.Schema) + "." + Quote(n.Table)
}

// Folded returns n in lower case, which is how PostgreSQL reads a name that is written without
// quotes.
func (n Name) Folded() Name { return Name{Schema: Fold(n.Schema), Table: Fold(n.Table)} }

// Fold returns name with its ASCII letters in lower case.
func Fold(name string) string { return string(AppendFolded(nil, []byte(name))) }

// AppendFolded appends name with its ASCII letters in lower case.
func AppendFolded(dst, name []byte) []byte {
	for _, c := range name {
		if c >= 'A' && c <= 'Z' {
			c += 'a' - 'A'
		}
		dst = append(dst, c)
	}
	return dst
}

// Quote returns an identifier in standard SQL.
func Quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
