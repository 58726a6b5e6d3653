package mysql

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// maxNameLength is the most characters in the name of a database, a table or a column.
const maxNameLength = 64

// ParseName reads TABLE or DATABASE.TABLE. It does not remove quotes or change the case.
func ParseName(text string) (sqltable.Name, error) {
	database, table, qualified := strings.Cut(text, ".")
	switch {
	case !qualified:
		return sqltable.Name{Table: text}, CheckIdentifier(text)
	case strings.Contains(table, "."):
		return sqltable.Name{}, errors.New("has several dots, expected TABLE or DATABASE.TABLE")
	}
	if err := CheckIdentifier(database); err != nil {
		return sqltable.Name{}, err
	}
	return sqltable.Name{Schema: database, Table: table}, CheckIdentifier(table)
}

// CheckIdentifier returns an error unless MySQL can store name unchanged.
func CheckIdentifier(name string) error {
	// MySQL allows only the Basic Multilingual Plane in names. RuneError stands for invalid UTF-8.
	isForbidden := func(r rune) bool { return r == 0 || r == utf8.RuneError || r > 0xFFFF }
	if name == "" || utf8.RuneCountInString(name) > maxNameLength || strings.HasSuffix(name, " ") ||
		strings.ContainsFunc(name, isForbidden) {
		return fmt.Errorf("%q is not a name in MySQL, expected 1 to %d characters without NUL, emoji or a final space",
			name, maxNameLength)
	}
	return nil
}

// Quote returns name in backticks, for use as an identifier in SQL.
func Quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// QuoteTable returns the quoted name of a table. If database is empty, the name is unqualified, so
// the server looks in the database that the connection's URL names.
func QuoteTable(database, table string) string {
	if database == "" {
		return Quote(table)
	}
	return Quote(database) + "." + Quote(table)
}
