// Package duckdbtest reads files with DuckDB, which shares no code with their writer.
package duckdbtest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

// program is the Python script that runs the query in its first argument. It prints each value as
// text, and a null as NULL.
const program = `
import duckdb, sys
db = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})
db.sql("SET TimeZone = 'UTC'; SET enable_progress_bar = false")
for row in db.sql("SELECT coalesce(COLUMNS(*)::VARCHAR, 'NULL') FROM (" + sys.argv[1] + ")").fetchall():
    print("|".join(row))
`

// PythonPath installs DuckDB if necessary, and returns the variable with which python3 finds it.
func PythonPath(t testing.TB) string {
	t.Helper()
	return "PYTHONPATH=" + output(t, exec.Command(testrun.File("tests/duckdbtest/duckdb.sh")))
}

// Query returns the rows of a query, with | between the columns.
func Query(t testing.TB, sql string) []string {
	t.Helper()
	cmd := exec.Command("python3", "-c", program, sql)
	cmd.Env = append(os.Environ(), PythonPath(t), "PYTHONUTF8=1")
	return strings.Split(output(t, cmd), "\n")
}

func output(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	var complaint strings.Builder
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd.Path, err, &complaint)
	}
	return strings.TrimSuffix(string(out), "\n")
}
