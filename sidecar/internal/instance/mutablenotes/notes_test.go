package mutablenotes

import (
	"context"
	"errors"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

var errKilled = errors.New("killed")

// dyingStore takes a number of writes, and then fails as if the process had been killed.
type dyingStore struct {
	checkpoint.Store
	writesLeft int
}

func (s *dyingStore) Create(ctx context.Context, name string, content []byte) (record.Blob, error) {
	s.writesLeft--
	if s.writesLeft < 0 {
		return record.Blob{}, errKilled
	}
	return s.Store.Create(ctx, name, content)
}

func (s *dyingStore) Remove(ctx context.Context, name string) error {
	s.writesLeft--
	if s.writesLeft < 0 {
		return errKilled
	}
	return s.Store.Remove(ctx, name)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestAKilledChangeLeavesTheOldTextOrTheNewOne(t *testing.T) {
	ctx := t.Context()
	rapid.Check(t, func(rt *rapid.T) {
		store := &dyingStore{Store: must(checkpoint.NewDir(t.TempDir()))}
		notes := Of(must(checkpoint.NewCatalog(store, "job")), "kind")

		model := map[string]string{} // a text is its key and a digit
		for range 12 {
			key := rapid.SampledFrom([]string{"a", "b"}).Draw(rt, "key")
			text := rapid.SampledFrom([]string{key + "1", key + "2", key + "3", ""}).Draw(rt, "text")
			store.writesLeft = rapid.SampledFrom([]int{5, 4, 3, 2, 1, 0}).Draw(rt, "writes")

			var err error
			if text == "" {
				err = notes.Remove(ctx, key)
			} else {
				err = notes.Replace(ctx, key, text)
			}
			if err != nil && !errors.Is(err, errKilled) {
				rt.Fatal(err)
			}

			got := must(notes.Get(ctx, key))
			if got != text && (err == nil || got != model[key]) {
				rt.Fatalf("the change from %q to %q (error: %v) has left %q", model[key], text, err, got)
			}
			model[key] = got
			if got == "" {
				delete(model, key)
			}

			listed := map[string]string{}
			for _, note := range must(notes.All(ctx)) {
				listed[note.Text[:1]] = note.Text
			}
			if !maps.Equal(listed, model) {
				rt.Fatalf("All gives %v, want %v", listed, model)
			}
		}
	})
}

func TestTheStoredNames(t *testing.T) {
	ctx := t.Context()
	store := &dyingStore{Store: must(checkpoint.NewDir(t.TempDir())), writesLeft: 4}
	catalog := must(checkpoint.NewCatalog(store, "job"))
	if err := catalog.Notes("kind").Create(ctx, "key", "old"); err != nil { // as an earlier release does
		t.Fatal(err)
	}

	if err := Of(catalog, "kind").Replace(ctx, "key", "new"); !errors.Is(err, errKilled) {
		t.Fatalf("the error is %v, want the kill before the new text", err)
	}
	if got := must(catalog.Notes("kind-backup").Get(ctx, "key")); got != "old" {
		t.Errorf("the backup is %q", got)
	}

	store.writesLeft = 2
	if err := Of(catalog, "kind").Replace(ctx, "key", "new"); err != nil {
		t.Fatal(err)
	}
	if got := must(catalog.Notes("kind").Get(ctx, "key")); got != "new" {
		t.Errorf("an earlier release reads %q", got)
	}
	if files := must(store.List(ctx, "job")); len(files) != 1 {
		t.Errorf("the store has %v, want only the note", files)
	}
}
