package sidecar

import (
	"context"

	"github.com/weirstream/weir/sidecar/internal/instance/tablefiles"
)

// chooseTables fixes the content of each file source for the attempt. Such a source reads a file as
// a table, instead of a topic.
func (a *attempt) chooseTables(ctx context.Context) (err error) {
	s := a.settings
	a.tables, err = tablefiles.Choose(ctx, tablefiles.Options{
		Files: s.Graph.Files(), Store: a.catalog, Run: a.Run, Logger: s.Logger, Clustered: s.Cluster != nil,
	}, a.Base.TableFiles)
	return err
}

// watchTables drains the attempt when the file of a source has changed, so that the next attempt
// loads the new content. It returns nil.
func (a *attempt) watchTables(ctx context.Context) error {
	a.tables.Watch(ctx, &a.status.Files, func(source string) {
		a.settings.Logger.Info("taking a checkpoint to load a changed file", "attempt", a.Number, "source", source)
		a.status.NoteDrain(a.Number, "the file of source "+source+" has changed")
		a.drain()
	})
	return nil
}
