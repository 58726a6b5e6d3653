package checkpoint

import (
	"context"
	"slices"

	"github.com/weirstream/weir/record"
)

// TimeMark says that no record of a partition before Offset has an event time after Greatest.
type TimeMark struct {
	Topic     string         `json:"topic"`
	TopicID   record.TopicID `json:"topic_id"`
	Partition int32          `json:"partition"`
	// From is EventTime.From.
	From     string `json:"from"`
	Offset   int64  `json:"offset"`
	Greatest int64  `json:"greatest"`
	// Next is the greatest event time after the next records.
	Next int64 `json:"next"`
}

// timeMarks is the content of a note.
type timeMarks []TimeMark

func (timeMarks) validate() error { return nil }

// timeMarkNotes are keyed by their texts. There are several only after a crash.
func (c *Catalog) timeMarkNotes() Notes { return c.Notes("time-marks") }

// TimeMarks returns the stored marks. They belong to no checkpoint, because they describe the input.
func (c *Catalog) TimeMarks(ctx context.Context) ([]TimeMark, error) {
	texts, err := c.timeMarkNotes().Texts(ctx)
	return decodeTimeMarks(texts), err
}

// decodeTimeMarks leaves out unreadable notes. A missing mark only makes a horizon later.
func decodeTimeMarks(texts []string) (all []TimeMark) {
	for _, text := range texts {
		var marks timeMarks
		if decodeDocument([]byte(text), &marks) == nil {
			all = append(all, slices.DeleteFunc(marks, func(m TimeMark) bool { return slices.Contains(all, m) })...)
		}
	}
	return all
}

// UpdateTimeMarks replaces the stored marks by the result of update.
func (c *Catalog) UpdateTimeMarks(ctx context.Context, update func([]TimeMark) []TimeMark) error {
	notes := c.timeMarkNotes()
	texts, err := notes.Texts(ctx)
	if err != nil {
		return err
	}
	content, err := encodeDocument(timeMarks(update(decodeTimeMarks(texts))))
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
