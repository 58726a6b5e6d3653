// Package postgres describes the PostgreSQL table that a sink writes. It does no I/O; its
// subpackages use the driver.
package postgres

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// maxNameBytes is the length at which PostgreSQL silently cuts a name.
const maxNameBytes = 63

// Target is the compiled postgres section of a sink.
type Target struct {
	URL URL
	sqltable.Spec
}

// ParseName reads TABLE or SCHEMA.TABLE. Both parts are taken literally.
func ParseName(text string) (sqltable.Name, error) {
	parts := strings.Split(text, ".")
	if len(parts) > 2 {
		return sqltable.Name{}, errors.New("has several dots, expected TABLE or SCHEMA.TABLE")
	}
	for _, part := range parts {
		if err := CheckIdentifier(part); err != nil {
			return sqltable.Name{}, err
		}
	}
	if len(parts) == 1 {
		return sqltable.Name{Table: text}, nil
	}
	if strings.HasPrefix(parts[0], "pg_") {
		return sqltable.Name{}, errors.New("is in a system schema, expected a schema whose name does not start with pg_")
	}
	return sqltable.Name{Schema: parts[0], Table: parts[1]}, nil
}

// CheckColumn returns an error unless a table can have a column of that name.
func CheckColumn(name string) error {
	switch name {
	case "tableoid", "xmin", "cmin", "xmax", "cmax", "ctid":
		return fmt.Errorf("%q is the name of a system column in PostgreSQL", name)
	}
	return CheckIdentifier(name)
}

// CheckIdentifier returns an error unless PostgreSQL can store name unchanged.
func CheckIdentifier(name string) error {
	if name == "" || len(name) > maxNameBytes || !utf8.ValidString(name) || strings.Contains(name, "\x00") {
		return fmt.Errorf("%q is not a name in PostgreSQL, expected 1 to %d bytes of UTF-8 without NUL", name, maxNameBytes)
	}
	return nil
}

// Fold returns the name that PostgreSQL stores for an identifier without quotes.
func Fold(name string) string { return sqltable.Fold(name) }

// Quote returns name as a quoted SQL identifier.
func Quote(name string) string { return sqltable.Quote(name) }
