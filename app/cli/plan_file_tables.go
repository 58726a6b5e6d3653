package cli

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/topology"
)

// This file shows in weir plan the sources that read a table from a file instead of a topic.

// plannedFileTable is a source with a file. The plan does not depend on the content, so a file that
// this machine cannot read is no error. Problem has the reason then, and Rows is 0.
type plannedFileTable struct {
	Source  string   `json:"source"`
	Path    string   `json:"path"`
	Key     []string `json:"key"`
	Rows    int      `json:"rows"`
	Problem string   `json:"problem,omitempty"`
}

func plannedFileTables(g *topology.Graph) (list []plannedFileTable) {
	for _, f := range g.Files() {
		p := plannedFileTable{Source: f.Name, Path: f.Path, Key: f.Key}
		if table, err := f.Read(); err != nil {
			p.Problem = err.Error()
		} else {
			p.Rows = table.Len()
		}
		list = append(list, p)
	}
	return list
}

func fileTablesText(list []plannedFileTable) (text string) {
	for _, f := range list {
		content := render.Count(f.Rows, "row")
		if f.Problem != "" {
			content = "unusable here: " + oneLine(f.Problem)
		}
		text += fmt.Sprintf("\nsource %s: file %s by %s, in the memory of each instance, %s\n",
			f.Source, f.Path, strings.Join(f.Key, ", "), content)
	}
	return text
}
