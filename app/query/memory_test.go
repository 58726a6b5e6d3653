package query

import (
	"strings"
	"testing"
)

// The test is not parallel, because the limit applies to the heap of the process.
func TestStateHasAMemoryLimit(t *testing.T) {
	t.Setenv("WEIR__MEMORY__LIMIT", "96MiB")
	o := over(t, "stdin", endless(`{"n":1}`+"\n"))
	wantFinal(t, o, "CREATE TABLE t (n INT); SELECT n, '"+strings.Repeat("x", 2000)+"' FROM t ORDER BY n",
		"the memory limit of 96 MiB")
	wantFinal(t, Options{}, "SELECT 1 AS n", `{"n":1}`)
	t.Setenv("WEIR__MEMORY__LIMIT", "much")
	wantFinal(t, Options{}, "SELECT 1", "is not a size")
}
