package checkpoint

import (
	"context"
	"slices"
)

// Notes are short texts in the store that belong to no checkpoint (notes.go). Some of them are
// lists that the job updates, such as its list of [TimeMark]. But a file in the store never
// changes. So an update stores the whole new list under a new name, and then removes the old one. A
// crash in between leaves both, and a reader merges them.

// notedList is a list that is stored as one note. The key of the note is its encoded text, so each
// version of the list has its own file. Each list has its own [Notes], which holds several versions
// only during an update, or after a crash in one.
type notedList[T comparable] []T

// validate implements document.
func (notedList[T]) validate() error { return nil }

// readList returns the elements of all lists in notes, each once.
func readList[T comparable](ctx context.Context, notes Notes) ([]T, error) {
	texts, err := notes.Texts(ctx)
	return decodeLists[T](texts), err
}

// decodeLists leaves out unreadable notes and repeated elements.
func decodeLists[T comparable](texts []string) (all []T) {
	for _, text := range texts {
		var list notedList[T]
		if decodeDocument([]byte(text), &list) == nil {
			all = append(all, slices.DeleteFunc(list, func(element T) bool { return slices.Contains(all, element) })...)
		}
	}
	return all
}

// updateList replaces the lists in notes by one list, which update computes from their elements. It
// stores the new list before it removes the former ones, and does nothing if that list is stored
// already.
func updateList[T comparable](ctx context.Context, notes Notes, update func([]T) []T) error {
	texts, err := notes.Texts(ctx)
	if err != nil {
		return err
	}
	content, err := encodeDocument(notedList[T](update(decodeLists[T](texts))))
	if err != nil || slices.Contains(texts, string(content)) {
		return err
	}
	if err := notes.Create(ctx, string(content), string(content)); err != nil {
		return err
	}
	for _, text := range texts {
		if err := notes.Remove(ctx, text); err != nil {
			return err
		}
	}
	return nil
}
