package retire

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
	"github.com/weirstream/weir/sidecar/internal/topics/groupstart"
)

// This file adds the job's checkpoints and savepoints to the list of things to remove, and the
// topic of a store in Kafka if nothing else is in it.

// store describes what one checkpoint or savepoint store holds for the job.
type store struct {
	location checkpoint.Location
	// catalog is nil if the store does not exist.
	catalog *checkpoint.Catalog
	// refs are the job's checkpoints, newest first, and savepoints are the names of its savepoints.
	refs       []checkpoint.Ref
	savepoints []string
}

// openStores sets p.stores to the checkpoint store and any separate store of savepoints. A store
// that does not exist is no error. It sets p.last to the newest checkpoint that is not damaged.
func (p *Plan) openStores(ctx context.Context) (err error) {
	own := &store{location: p.settings.Checkpoint.Store}
	p.stores = []*store{own}
	if second := p.settings.Savepoints.Store; second != nil && second.String() != own.location.String() {
		p.stores = append(p.stores, &store{location: *second})
	}
	for _, s := range p.stores {
		if err := p.open(ctx, s); errors.Is(err, fs.ErrNotExist) || errors.Is(err, kafkastore.ErrNoTopic) {
			s.catalog = nil
		} else if err != nil {
			return fmt.Errorf("store %s: %w", s.location, err)
		}
	}

	for _, ref := range own.refs {
		// The digest that was committed is unknown here (""), so Read checks only the embedded one.
		p.last, err = own.catalog.Read(ctx, ref.Location, "")
		if !errors.As(err, new(*checkpoint.CorruptError)) {
			return err
		}
	}
	return nil
}

// open opens a store, and lists the job's checkpoints and savepoints in it.
func (p *Plan) open(ctx context.Context, s *store) error {
	files, err := checkpoint.OpenToChange(s.location)
	if err != nil {
		return err
	}
	if s.catalog, err = checkpoint.NewCatalog(files, p.Job); err != nil {
		return err
	}
	p.closers = append(p.closers, s.catalog.Close)

	if s.refs, err = s.catalog.List(ctx); err != nil {
		return err
	}
	s.savepoints, err = s.catalog.Savepoints(ctx)
	return err
}

func (p *Plan) addStores(ctx context.Context) error {
	for _, s := range p.stores {
		if s.catalog == nil {
			continue
		}
		if err := p.addStore(ctx, s); err != nil {
			return fmt.Errorf("store %s: %w", s.location, err)
		}
	}
	return nil
}

// addStore adds the job's files in one store to the plan, and the store's topic if it is in Kafka.
// An item with a text in Kept is not deleted, and the text tells the user why.
func (p *Plan) addStore(ctx context.Context, s *store) error {
	files, err := s.catalog.Files(ctx)
	if err != nil {
		return err
	}

	keptOthers, keptSaved := "", ""
	// The job writes checkpoints only to checkpoint.store (p.stores[0]). If another store has some
	// under the job's name, its files may belong to another deployment, so they all stay.
	if s != p.stores[0] && len(s.refs) > 0 {
		keptOthers = "the store has checkpoints, but is not checkpoint.store"
		keptSaved = keptOthers
	} else if !p.options.Savepoints && len(files.Saved) > 0 {
		keptSaved = "--savepoints removes them"
	}
	p.addFiles(s, Item{Kind: "checkpoints", Kept: keptOthers}, files.Own)
	p.addFiles(s, Item{Kind: "savepoints", Name: groupstart.List(s.savepoints), Kept: keptSaved}, files.Saved)
	p.addFiles(s, Item{Kind: "other files", Kept: "they are not part of the store"}, files.Foreign)

	if s.location.Kafka == nil {
		return nil
	}
	foreign, err := kafkastore.ListOutside(ctx, s.catalog.Kafka(), p.Job)
	kept := ""
	switch name := s.location.Kafka.Topic; {
	case len(foreign)+len(files.Foreign) > 0:
		kept = "it has files of another job"
	case keptSaved != "":
		kept = "it has files that stay"
	// An empty topic counts as the job's only if it is named after the job.
	case len(files.Own)+len(files.Saved) == 0 && name != p.Job+"-weir-checkpoints":
		kept = "it has no file of this job"
	}
	p.addTopic("store topic", s.location.Kafka.Topic, kept)
	return err
}

// addFiles completes item so that it removes the named files from s, and adds it unless there are
// none. The removal also deletes the note of noteCluster, which is useless without the checkpoints.
func (p *Plan) addFiles(s *store, item Item, names []string) {
	if len(names) == 0 {
		return
	}

	if item.Name == "" {
		item.Name = fmt.Sprintf("%d files", len(names))
	}
	item.Name += " in " + s.location.String()
	item.check = s.catalog.CheckRemoval
	item.remove = func(ctx context.Context) error {
		if err := s.catalog.RemoveFiles(ctx, names); err != nil || p.last == nil {
			return err
		}
		// The checkpoints are removed before any other files, so they are gone by now.
		return p.notes().Remove(ctx, p.clusterNote())
	}
	p.Items = append(p.Items, item)
}
