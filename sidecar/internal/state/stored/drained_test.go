package stored

import (
	"context"
	"io"
	"log/slog"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/statestore"
)

func TestOnlyAnEmptyQueueIsRemovedWithoutAFlag(t *testing.T) {
	const script = flagTables + "INSERT INTO shops SELECT shop, LAST_VALUE(amount) FROM orders GROUP BY shop;"
	c := Checkpoint{&checkpoint.Manifest{
		Plan: graphOfScript(t, "SET 'weir.order' = 'time';"+script).Blueprint().Text(),
		States: []record.StateHandle{
			{Operator: "shops-group.order", KeyGroups: []record.KeyGroup{0}, Blobs: []record.Blob{{}}},
		},
	}}
	const edited = flagTables + "INSERT INTO others SELECT shop, amount FROM orders;"
	s := &settings.Settings{Graph: graphOfScript(t, edited), Logger: slog.New(slog.DiscardHandler)}
	s.State.Dir = t.TempDir()

	for _, queue := range []string{"empty", "filled", "unreadable"} {
		walk := func(_ context.Context, _, _ string, visit func(statestore.Entry) error) error {
			switch queue {
			case "filled":
				return visit(statestore.Entry{})
			case "unreadable":
				return io.ErrUnexpectedEOF
			}
			return nil
		}
		_, list, err := c.Compare(t.Context(), s, walk)
		if fits := err == nil && CheckLoss(s, c, list) == nil; fits != (queue == "empty") {
			t.Errorf("%s: Fits is %v", queue, fits)
		}
	}
}
