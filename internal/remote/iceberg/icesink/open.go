package icesink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"time"

	ice "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/catalog"
	"github.com/weirstream/weir/internal/remote/iceberg/columns"
	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
	"github.com/weirstream/weir/internal/remote/iceberg/maintain"
	"github.com/weirstream/weir/internal/remote/iceberg/metadata"
	"github.com/weirstream/weir/internal/remote/iceberg/partition"
	"github.com/weirstream/weir/internal/remote/iceberg/shred"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/record"
)

// beginRun creates or adopts the table, and sets s.run.
func (s *Sink) beginRun(ctx context.Context, first record.Position) error {
	if err := s.openWorkspace(); err != nil {
		return err
	}
	t, err := s.client.Load(ctx)
	if errors.Is(err, catalog.ErrNotFound) {
		t, err = s.create(ctx)
	}
	if err != nil {
		return err
	}
	if err := s.checkHistory(ctx, t, first); err != nil {
		return err
	}
	f, err := s.adopt(ctx, t)
	if err == nil {
		s.run = newRun(s, t, f, first.TopicID)
	}
	return err
}

func (s *Sink) create(ctx context.Context) (*table.Table, error) {
	schema, spec, err := columns.New(s.Target)
	if err != nil {
		return nil, err
	}
	c := metadata.Creation{Name: s.Target.Table, Schema: schema, Spec: spec, Properties: propertiesOf(s.Target)}
	c.Location = c.Properties["location"]
	delete(c.Properties, "location")
	refusal := s.client.Catalog.Create(ctx, c)
	if refusal == nil {
		s.Logger.Info("the Iceberg table was created", "table", s.Target.Table)
	} else if !errors.Is(refusal, catalog.ErrConflict) {
		return nil, refusal
	}
	t, err := s.client.Load(ctx)
	if refusal != nil && errors.Is(err, catalog.ErrNotFound) {
		return nil, refusal
	}
	return t, err
}

// propertiesOf returns the properties of a new table.
func propertiesOf(t *iceberg.Target) map[string]string {
	// Each snapshot makes every load of the table larger, so frequent commits get a shorter history.
	const keptCommits = 1440
	history := min(max(keptCommits*t.CommitInterval, time.Hour), 24*time.Hour)
	properties := map[string]string{"format-version": "2", maintain.CreatedProperty: "true"}
	// Otherwise the retention is up to another program. S3 Tables expires nothing once a table has its own.
	if t.Maintains {
		properties[maintain.MaxAgeProperty] = strconv.FormatInt(history.Milliseconds(), 10)
		properties["write.metadata.delete-after-commit.enabled"] = "true"
	}
	maps.Copy(properties, t.Properties)
	return properties
}

// checkHistory fails if continuing at the table's offsets could leave rows out, or repeat them.
func (s *Sink) checkHistory(ctx context.Context, t *table.Table, first record.Position) error {
	switch {
	case t.Unknown && !consent.Given(s.AcceptLoss, s.rollbackLoss(t)):
		return fmt.Errorf("the table was rolled back to a snapshot that does not tell which records it has; "+
			"make a later snapshot current again, drop the table to have it filled from the topic, "+
			"or restart with --accept-loss=%s to go on without the rows that were rolled back", s.rollbackLoss(t))
	case t.Unknown:
		s.Logger.Warn("the table lacks the rows that were rolled back; continuing because of --accept-loss")
	case t.RolledBack:
		s.Logger.Warn("the table was rolled back, so the later records are delivered again", "snapshot", t.HeadID)
	}

	mayBeCopy := t.Progress.Number == 0 && t.Head != nil && t.Head.Summary()["total-records"] != "0"
	loss := consent.Value(s.Topic, consent.ID("copy", t.UUID))
	if !mayBeCopy || len(s.Target.Key) > 0 || s.Deliveries == nil || consent.Given(s.AcceptLoss, loss) {
		return nil
	}
	delivered, err := s.Deliveries.Has(ctx, first)
	if err == nil && delivered {
		return fmt.Errorf("the job has delivered its topic before, and the table has rows but no offsets, so it may be "+
			"a copy; give it the former table's property weir.cursor.%s with a \"sequence\" of 0, "+
			"or restart with --accept-loss=%s to append the whole topic", s.Topic, loss)
	}
	return err
}

// rollbackLoss returns the value of --accept-loss for a rollback of the table. The sink's next commit
// changes it.
func (s *Sink) rollbackLoss(t *table.Table) string {
	return consent.Value(s.Topic, consent.ID("rollback", t.UUID, t.Progress.Number))
}

// format turns records into the rows of one schema and partitioning of the table.
type format struct {
	schemaID, specID int
	layout           *datafile.Layout
	shredder         *shred.Shredder
	partitioner      *partition.Partitioner
}

// adopt adds or widens the columns that the job needs, and returns the format of the table.
func (s *Sink) adopt(ctx context.Context, t *table.Table) (*format, error) {
	t, err := s.evolve(ctx, t)
	if err != nil {
		return nil, err
	}
	f := &format{schemaID: t.SchemaID, specID: t.SpecID}
	all := t.Schema.Fields()
	if f.layout, err = datafile.NewLayout(all); err != nil {
		return nil, err
	}
	spec, err := t.Spec(t.SpecID)
	if err != nil {
		return nil, err
	}
	if f.partitioner, err = partition.New(spec, f.layout); err != nil {
		return nil, err
	}
	f.shredder = shred.New(f.layout, s.Target, s.noteLeftOut)

	if s.workspace.Index == nil {
		return f, nil
	}
	var key []ice.NestedField
	for _, name := range s.Target.Key {
		key = append(key, all[columns.Find(all, name)])
	}
	return f, s.workspace.Index.SetKey(key)
}

// evolve returns a state of the table that has the job's columns.
func (s *Sink) evolve(ctx context.Context, t *table.Table) (*table.Table, error) {
	var refusal error
	for try := 1; ; try++ {
		schema, err := columns.Evolve(t.Table, s.Target)
		if schema == nil {
			return t, err
		}
		if try > maxTries {
			return nil, fmt.Errorf("%w; add the job's new columns to the table yourself",
				cmp.Or(refusal, errors.New("the catalog does not keep the table's new schema")))
		}
		s.Logger.Info("adding or widening columns of the Iceberg table", "table", s.Target.Table)
		refusal = t.Catalog.Commit(ctx, t.SetSchema(schema))
		if refusal != nil && !errors.Is(refusal, catalog.ErrConflict) {
			return nil, refusal
		}
		if t, err = s.client.Load(ctx); err != nil {
			return nil, err
		}
	}
}

func (s *Sink) noteLeftOut(field []byte) {
	const maxShownBytes = 64
	if !s.leftOut {
		s.Logger.Warn("an undeclared field is left out of the table; declare it to keep it",
			"field", clip.Middle(string(field), maxShownBytes))
	}
	s.leftOut = true
}
