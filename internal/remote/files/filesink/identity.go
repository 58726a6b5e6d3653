package filesink

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/remote/destination"
)

// The sink's progress is stored in the target directory. If an instance sees another directory
// under the same path, such as an empty mount point, it would write all records again. So the
// directory has a random ID, which the checkpoint store also has. This file compares the two.

const (
	// idName is the file with the random ID of a store.
	idName     = logsDir + "/id"
	maxIDBytes = 64
)

// Notes hold the ID of each store in a place that all instances share, the checkpoint store. A key
// is the topic and the sink's path, and its text is the ID.
type Notes interface {
	// Get returns "" for an unknown key.
	Get(ctx context.Context, key string) (string, error)
	// Create fails if the key has another text.
	Create(ctx context.Context, key, text string) error
	Remove(ctx context.Context, key string) error
}

// identify fails unless the store is the one to which the job has written topic under this path.
// Any other store lacks the log, and would get the records again.
func (s *Sink) identify(ctx context.Context, topic string) error {
	key := topic + " " + strings.TrimRight(s.Target.Path, "/")
	// Another instance may be in adopt, which creates the ID and then its note. If the ID were read
	// first, it could still be missing while the note is found, which looks like a replaced directory.
	noted, err := s.Notes.Get(ctx, key)
	if err != nil {
		return err
	}
	found, err := s.readID(ctx)
	loss := consent.Value(topic, consent.ID("directory", noted))
	switch {
	case err != nil:
		return err
	case noted == "":
		return s.adopt(ctx, key)
	case noted == found:
		s.id = found
		return nil
	// --accept-loss covers only the directory that this Sink finds first. A directory that is
	// replaced while the sink runs is always an error.
	case !consent.Given(s.AcceptLoss, loss) || s.id != "":
		return fmt.Errorf("%s is not the directory that the job has written to (%s is missing or differs); "+
			"give all instances the same directory, or restart with --accept-loss=%s to write the topic again",
			s.Target.Path, idName, loss)
	}
	s.Logger.Warn("writing to a replaced directory because of --accept-loss", "path", s.Target.Path, "topic", topic)
	if err := s.Notes.Remove(ctx, key); err != nil {
		return err
	}
	return s.adopt(ctx, key)
}

// adopt gives the store an ID unless it has one, and notes that ID.
func (s *Sink) adopt(ctx context.Context, key string) error {
	fresh := strings.NewReader(rand.Text())
	if err := s.store.Create(ctx, idName, fresh, fresh.Size()); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("files.path cannot be written: %w", err)
	}
	id, err := s.readID(ctx)
	if err != nil {
		return err
	}
	if id == "" {
		return fmt.Errorf("%s in %s is empty; restore or remove it", idName, s.Target.Path)
	}
	s.id = id
	return s.Notes.Create(ctx, key, id)
}

// readID returns the ID of the store, or "".
func (s *Sink) readID(ctx context.Context) (string, error) {
	f, err := s.store.Open(ctx, idName)
	if err != nil {
		return "", unlessMissing(err)
	}
	defer f.Close()
	id, err := io.ReadAll(io.LimitReader(f, maxIDBytes))
	return string(id), err
}

// checkStore checks that the store still has its ID and the commit with the given number, which is 0
// before the first commit. Otherwise the store was unmounted, removed or restored from a backup, and
// a further commit would leave a gap. checkStore then returns destination.ErrMoved.
func (w *writer) checkStore(ctx context.Context, number int64) error {
	id, err := w.sink.readID(ctx)
	if err == nil && number > 0 {
		_, err = w.log.read(ctx, number)
	}
	if errors.Is(err, fs.ErrNotExist) || err == nil && id != w.sink.id {
		return destination.ErrMoved
	}
	return err
}
