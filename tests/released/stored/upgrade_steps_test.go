package stored

import (
	"bytes"
	"os"
	"testing"
)

// allowNullKeys takes the upgrade step for the recorded script whose grand total has null in a PRIMARY
// KEY. It leaves any other file as it is.
func allowNullKeys(t *testing.T, file string) {
	script, err := os.ReadFile(file)
	must(t, err)
	if bytes.Contains(script, []byte("INSERT INTO subtotals SELECT g, GROUPING(g)")) {
		script = append(script, "\nSET 'table.exec.sink.not-null-enforcer' = 'IGNORE';\n"...)
		must(t, os.WriteFile(file, script, 0o600))
	}
}
