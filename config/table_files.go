package config

import (
	"path/filepath"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// This file handles the sources that read a table from a local file, which their "file" setting
// names.

// CheckFiles reads the files of the sources that have one. Its error is an *InvalidError. Load reads
// none of them, because a job keeps copies of the files in its checkpoint store, and must be able
// to restart when the originals are gone.
func (c *Config) CheckFiles() error {
	var faults []Fault
	for _, f := range c.Graph.Files() {
		if _, err := f.Read(); err != nil {
			faults = append(faults, c.doc.locate(located("sources."+f.Name+".file", err.Error())))
		}
	}
	if faults == nil {
		return nil
	}
	return invalid(faults)
}

// fileKeys returns the keys of a source that reads a file. A relative path starts at the directory
// of the pipeline file.
func (d *document) fileKeys(it verb.Arg) []verb.Arg {
	keys := d.schemaKeys(it, topology.FileProperties())
	for i, a := range keys {
		if a.Name == "file" && a.Text != "" && !filepath.IsAbs(a.Text) {
			keys[i].Text = filepath.Join(filepath.Dir(d.name), a.Text)
		}
	}
	return keys
}
