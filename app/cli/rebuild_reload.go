package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/weirstream/weir/sidecar/upgrade"
	"github.com/weirstream/weir/topology"
)

// This file has the flag --reload of weir rebuild, which deletes the rows that an input table has
// lost without a delete: in a truncate, a new snapshot, a recreated topic or an expired tombstone.

const reloadFlag = "--reload"

// readReload checks --reload. Without --also, it includes all queries that read those tables.
func (c *rebuildCommand) readReload() error {
	o, g := &c.options, c.conf.Graph
	var tables []string
	for _, s := range g.Sources {
		if s.Shape.Table && s.File == nil {
			tables = append(tables, s.Name)
		}
	}
	switch {
	case len(o.Reload) == 0:
		return nil
	case o.From != "":
		return errors.New("--reload takes no --from, because the tables then start with the rows of the savepoint")
	case len(tables) == 0:
		return errors.New("--reload names input tables, and the pipeline reads none from Kafka")
	case slices.ContainsFunc(o.Reload, func(table string) bool { return slices.Contains(o.StoredRows, table) }):
		return errors.New("--reload and --stored-rows cannot name the same table")
	}

	if len(o.Also) == 0 {
		o.Also = slices.DeleteFunc(g.Outputs(nil), func(topic string) bool {
			if g.SinkOf(topic) == nil || !topology.UseOf(g, topic).Upserts {
				return true
			}
			upstream := topology.StreamsBefore(g, topic)
			return !slices.ContainsFunc(o.Reload, func(table string) bool { return upstream[table] })
		})
	}
	return checkChoices("reload", o.Reload, tables)
}

// reloadWays describes the stale rows that r leaves, with the command that deletes them.
func (c *rebuildCommand) reloadWays(r *upgrade.Rebuild) (ways []string) {
	for _, f := range r.Incidents {
		if slices.Contains(c.options.Reload, f.Table) || slices.Contains(c.options.StoredRows, f.Table) {
			continue
		}
		tables := strings.Join(append(slices.Clone(c.options.Reload), f.Table), ",")
		condition := "if the topic has all rows of the table since then"
		if f.Obstacle != "" {
			condition = f.Obstacle + "; with a complete snapshot"
		}
		flags := []string{reloadFlag, tables}
		if r.LostState && slices.Contains(c.options.Accepted, lostState) {
			flags = append(flags, acceptLostState)
		}
		ways = append(ways, f.Incident+", so the results may have stale rows; "+condition+
			", this is your consent to delete the others: "+c.commandFor("rebuild", flags...))
	}
	return ways
}

// reloadsFor returns the tables whose reload would correct a difference, and the topics that should
// be computed again with them. Those include the topics that are right so far, because their state
// may have stale rows too.
func reloadsFor(differences []upgrade.Difference) (tables, topics []string) {
	for _, d := range differences {
		if d.Added+d.Changed+d.Deleted > 0 && len(d.Doubts) == 0 {
			tables = append(tables, d.Reloads...)
		}
	}
	isReloaded := func(table string) bool { return slices.Contains(tables, table) }
	for _, d := range differences {
		if len(d.Doubts) == 0 && slices.ContainsFunc(d.Reloads, isReloaded) {
			topics = append(topics, d.Topic)
		}
	}
	slices.Sort(tables)
	return slices.Compact(tables), topics
}
