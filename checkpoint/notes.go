package checkpoint

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/formats/digest"
)

// Notes are short texts that all instances of a job share. They belong to no checkpoint, so neither
// Collect nor a restored savepoint changes them. Each is stored as <job>/notes/<kind>/<digest of key>.
type Notes struct {
	store Store
	dir   string
}

// Notes returns the notes of one kind, which must be a valid name.
func (c *Catalog) Notes(kind string) Notes { return Notes{c.store, c.job + "/notes/" + kind} }

func (n Notes) name(key string) string { return n.dir + "/" + digest.Of([]byte(key)) }

// Get returns the text of a key, or "".
func (n Notes) Get(ctx context.Context, key string) (string, error) { return n.read(ctx, n.name(key)) }

func (n Notes) read(ctx context.Context, name string) (string, error) {
	text, err := readAll(ctx, n.store, name)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return "", fmt.Errorf("reading %s in the checkpoint store: %w", name, err)
	}
	return string(text), nil
}

// Create stores a text that is not empty. It fails with ErrExists if the key has another text.
func (n Notes) Create(ctx context.Context, key, text string) error {
	if _, err := n.store.Create(ctx, n.name(key), []byte(text)); err != nil {
		return fmt.Errorf("writing %s in the checkpoint store: %w", n.name(key), err)
	}
	return nil
}

// Remove removes the text of a key, if there is one.
func (n Notes) Remove(ctx context.Context, key string) error { return n.store.Remove(ctx, n.name(key)) }

// Texts returns the texts of all keys.
func (n Notes) Texts(ctx context.Context) (texts []string, err error) {
	names, err := n.store.List(ctx, n.dir)
	if err != nil {
		return nil, fmt.Errorf("listing %s in the checkpoint store: %w", n.dir, err)
	}
	for _, name := range names {
		text, err := n.read(ctx, name)
		if err != nil {
			return nil, err
		}
		if text != "" {
			texts = append(texts, text)
		}
	}
	return texts, nil
}
