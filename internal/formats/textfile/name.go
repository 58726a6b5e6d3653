package textfile

import (
	"path/filepath"
	"strings"
)

// IsSQL reports whether the name of a file is that of a SQL script.
func IsSQL(name string) bool { return strings.EqualFold(filepath.Ext(name), ".sql") }
