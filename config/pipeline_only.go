package config

import (
	"slices"
	"strings"
)

// waiveDeployment removes the errors that Options.PipelineOnly tolerates: the unresolved ones, such
// as an unset variable, in settings that do not shape the pipeline. An unset secret or address is
// tolerated inside the pipeline too. Schemas decide the types of a pipeline that uses them, so it
// needs the settings of all registries, including those in kafka_clusters.
func (d *document) waiveDeployment(c *Config) {
	needed := []string{"version", "job", "sources", "operators", "sinks", "compiler", "optimizer"}
	if c.Graph != nil && c.Graph.UsesSchemas() {
		needed = append(needed, registrySection)
	}
	d.faults = slices.DeleteFunc(d.faults, func(f Fault) bool {
		section, _, _ := strings.Cut(f.Key, ".")
		if section == clustersSection && strings.Contains(f.Key, "."+registrySection+".") {
			section = registrySection
		}
		dispensable := !slices.Contains(needed, section) || slices.Contains(d.unsetSecrets, f.Key)
		return dispensable && slices.Contains(d.unresolved, f)
	})
}
