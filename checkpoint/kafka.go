package checkpoint

import (
	"context"
	"errors"
	"log/slog"

	"github.com/weirstream/weir/internal/remote/store/kafkastore"
)

// openKafka opens the store in a topic for a job, and creates the topic if it is missing. A job
// acts on what it reads, so it uses the mode Deciding. A read then first writes a sync record to
// the topic, which proves that it does not miss the latest changes while a partition leader is
// replaced.
func openKafka(ctx context.Context, o kafkastore.Options, logger *slog.Logger) (Store, error) {
	s, err := kafkastore.New(o, kafkastore.Deciding)
	if err != nil {
		return nil, err
	}
	if err := s.Prepare(ctx, logger); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Kafka returns the catalog's store if that is in Kafka, and nil otherwise.
func (c *Catalog) Kafka() *kafkastore.Store {
	s, _ := c.store.(*kafkastore.Store)
	return s
}

// lacksTopic reports whether err means that the topic of a store does not exist.
func lacksTopic(err error) bool { return errors.Is(err, kafkastore.ErrNoTopic) }
