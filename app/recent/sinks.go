package recent

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/app/tail"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/schema/serde"
)

// Sinks implements admin.SinkReader. It decodes records as weir tail does.
type Sinks struct {
	Reader *Reader
	// Streams has the topic and the formats of each sink, by the sink's name.
	Streams map[string]tail.Stream
	// OpenSchemas connects to the registry. The catalog is nil if there is none.
	OpenSchemas func() (catalog *serde.Catalog, closeIt func(), err error)
}

// Latest returns the last committed records of a sink's topic, newest first.
func (s *Sinks) Latest(ctx context.Context, sink string) ([]admin.SinkRecord, error) {
	stream, found := s.Streams[sink]
	if !found {
		return nil, admin.NewChangeError(admin.UnknownSink,
			"the pipeline has no sink %q that writes a single topic; for a sink with topic_from, use weir tail FILE TOPIC", sink)
	}
	catalog, closeCatalog, err := s.OpenSchemas()
	if err != nil {
		return nil, err
	}
	defer closeCatalog()
	list, err := s.read(ctx, catalog, &stream)
	if err != nil {
		return nil, fmt.Errorf("cannot read the records of sink %s: %w", sink, err)
	}
	return list, nil
}

// read returns the last records of a stream, decoded.
func (s *Sinks) read(ctx context.Context, catalog *serde.Catalog, stream *tail.Stream) ([]admin.SinkRecord, error) {
	keys, badKeys := tail.NewDecoder(ctx, catalog, stream.Keys)
	values, badValues := tail.NewDecoder(ctx, catalog, stream.Values)
	if err := errors.Join(badKeys, badValues); err != nil {
		return nil, err
	}
	var list []admin.SinkRecord
	err := s.Reader.Each(ctx, []string{stream.Values.Topic}, func(_ *scan.Topic, r *scan.Record) error {
		one := []*scan.Record{r}
		if err := errors.Join(keys.Prepare(ctx, one), values.Prepare(ctx, one)); err != nil {
			return err
		}
		list = append(list, admin.SinkRecord{
			Position:  fmt.Sprintf("%s/%d/%d", stream.Values.Topic, r.Partition, r.Offset),
			Timestamp: Timestamp(r.Timestamp),
			Key:       Excerpt(keys.Decode(r).Bytes),
			Value:     Excerpt(values.Decode(r).Bytes),
		})
		return nil
	})
	return list, err
}
