// Package mutablenotes lets a job replace the text of a note in its checkpoint store.
//
// A file in that store never changes, so a note must be removed before it can be created with
// another text. If the process were killed between those two requests, both texts would be lost.
// Replace therefore first copies the old text to a backup, which stands in for the note while that
// is missing:
//
//	             notes/<kind>   notes/<kind>-backup
//	1. back up   old            old
//	2. remove                   old
//	3. create    new            old
//	4. clean up  new
//
// The notes themselves are plain [checkpoint.Notes], so a binary that knows no backups can read and
// write them too.
package mutablenotes

import (
	"context"

	"github.com/weirstream/weir/checkpoint"
)

// backupSuffix follows the kind of the notes in the kind of their backups. It is a stored format.
const backupSuffix = "-backup"

// Notes holds the notes of one kind. An interrupted change leaves a key with its old text or with
// its new one, provided that only one process changes that key at a time.
type Notes struct {
	kind            string
	current, backup checkpoint.Notes
}

// Note is a stored text.
type Note struct {
	// Dir is the directory that holds the text, relative to that of the job. It is for messages.
	Dir  string
	Text string
}

// Of returns a job's notes of one kind.
func Of(c *checkpoint.Catalog, kind string) Notes {
	return Notes{kind: kind, current: c.Notes(kind), backup: c.Notes(kind + backupSuffix)}
}

// Get returns the text of a key, or "".
func (n Notes) Get(ctx context.Context, key string) (string, error) {
	text, err := n.current.Get(ctx, key)
	if err != nil || text != "" {
		return text, err
	}
	return n.backup.Get(ctx, key)
}

// All returns the notes of all keys. After an interrupted change, a key can appear twice. The later
// of its two notes is then the valid one.
func (n Notes) All(ctx context.Context) (all []Note, _ error) {
	backups, err := n.backup.Texts(ctx)
	if err != nil {
		return nil, err
	}
	texts, err := n.current.Texts(ctx)
	if err != nil {
		return nil, err
	}

	for _, text := range backups {
		all = append(all, Note{Dir: "notes/" + n.kind + backupSuffix, Text: text})
	}
	for _, text := range texts {
		all = append(all, Note{Dir: "notes/" + n.kind, Text: text})
	}
	return all, nil
}

// Replace stores a text that is not empty, in place of any earlier text of the key.
func (n Notes) Replace(ctx context.Context, key, text string) error {
	old, err := n.current.Get(ctx, key)
	if err != nil || old == text {
		return err
	}

	// If the note is missing, a backup may hold the only text of the key, so it must stay for now.
	if old != "" {
		if err := n.moveToBackup(ctx, key, old); err != nil {
			return err
		}
	}
	if err := n.current.Create(ctx, key, text); err != nil {
		return err
	}
	return n.backup.Remove(ctx, key)
}

// moveToBackup makes text, which the note has now, the backup of the key, and removes the note.
func (n Notes) moveToBackup(ctx context.Context, key, text string) error {
	if err := n.backup.Remove(ctx, key); err != nil { // an interrupted change may have left an older one
		return err
	}
	if err := n.backup.Create(ctx, key, text); err != nil {
		return err
	}
	return n.current.Remove(ctx, key)
}

// Remove removes the text of a key, if there is one. The backup goes first, because an older text
// would otherwise become valid again.
func (n Notes) Remove(ctx context.Context, key string) error {
	if err := n.backup.Remove(ctx, key); err != nil {
		return err
	}
	return n.current.Remove(ctx, key)
}
