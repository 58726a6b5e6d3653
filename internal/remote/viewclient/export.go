package viewclient

import (
	"context"
	"io"
	"net/url"
)

// Export writes all rows of a view at one checkpoint, as JSON lines. After an error, the lines are
// incomplete.
//
// It does not list the rows page by page, because the pages can be from different checkpoints. It
// opens the view's stream of changes, which begins with all rows, and stops at the first checkpoint
// event.
func (c *Client) Export(ctx context.Context, view string, to io.Writer) (AsOf, error) {
	s, err := c.openStream(ctx, request{view: view, query: url.Values{}})
	if err != nil {
		return AsOf{}, err
	}
	defer s.close()

	for {
		e, err := readEvent(s.lines)
		switch e.name {
		case changesEvent:
			err = writeRows(to, e)
		case checkpointEvent:
			var at stamp
			err = e.decode(&at)
			return at.asOf(), err
		}
		if err != nil {
			return AsOf{}, err
		}
	}
}

// writeRows writes the row of each change in a changes event on a line of its own.
func writeRows(to io.Writer, e event) error {
	changes, err := e.changes()
	if err != nil {
		return err
	}
	var lines []byte
	for _, c := range changes {
		lines = append(append(lines, c.Row...), '\n')
	}
	_, err = to.Write(lines)
	return err
}
