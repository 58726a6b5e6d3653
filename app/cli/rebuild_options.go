package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// readOptions checks --accept, --also, --stored-rows, --reload, --count-late and --since.
func (c *rebuildCommand) readOptions() (err error) {
	if err := checkChoices("accept", c.options.Accepted, upgrade.Consents(c.conf.Graph)); err != nil {
		return err
	}
	if c.options.Also, err = c.includedTopics(c.options.Also); err != nil {
		return err
	}
	if err := c.checkStoredRows(); err != nil {
		return err
	}
	if err := checkCountLate(c.options.CountLate); err != nil {
		return err
	}
	if err := c.readReload(); err != nil {
		return err
	}
	if c.cmd.Flags().Changed("since") {
		c.options.Since, err = parseSince(c.since, time.Now())
	}
	return err
}

func (c *rebuildCommand) checkStoredRows() error {
	var tables []string
	for _, s := range c.conf.Graph.Sources {
		if s.Shape.Table {
			tables = append(tables, s.Name)
		}
	}
	switch {
	case len(c.options.StoredRows) == 0:
		return nil
	case c.options.From != "":
		return errors.New("--stored-rows takes no --from, because the tables then start with the rows of the savepoint")
	case len(tables) == 0:
		return errors.New("--stored-rows names input tables, and the pipeline reads only streams")
	}
	return checkChoices("stored-rows", c.options.StoredRows, tables)
}

// parseSince parses the value of --since: a time after the Unix epoch that is not in the future, or
// a duration before now. The sign of a duration is ignored, so 3d and -3d both mean three days ago.
func parseSince(text string, now time.Time) (time.Time, error) {
	if ago, err := duration.Parse(text); err == nil {
		return now.Add(-ago.Abs()).UTC(), nil
	}
	at, _, ok := timetext.Parse(text)
	if !ok || at.After(now) || at.UnixMilli() <= 0 {
		return at, fmt.Errorf("--since %q: expected a past time such as 2026-01-31T00:00:00Z, or a duration such as 3d", text)
	}
	return at.UTC(), nil
}
