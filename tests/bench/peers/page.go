package main

import (
	"fmt"
	"os"
	"path/filepath"
)

// publish prints the table of a workload. It also writes the table and its plot to the output
// directory, as wWORKLOAD.md and wWORKLOAD.svg.
func (o options) publish(r *report) error {
	table, name := r.markdown(), "w"+r.Workload
	fmt.Println(table)
	if err := r.plot(filepath.Join(o.out, name+".svg")); err != nil {
		return err
	}
	page := fmt.Sprintf("# W%s: %s\n\n%s\n![%[2]s](%[4]s.svg)\n", r.Workload, r.Title, table, name)
	return os.WriteFile(filepath.Join(o.out, name+".md"), []byte(page), 0o644)
}
