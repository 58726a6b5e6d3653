package stored

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/statestore"
)

func TestOnlyAnEmptyQueueIsRemovedWithoutAFlag(t *testing.T) {
	const script = flagTables + "INSERT INTO shops SELECT shop, amount FROM orders;"
	c := Checkpoint{&checkpoint.Manifest{
		Plan: graphOfScript(t, "SET 'weir.order' = 'time';"+script).Blueprint().Text(),
		States: []record.StateHandle{
			{Operator: "shops-keyed-upsert-sorted.order", KeyGroups: []record.KeyGroup{0}, Blobs: []record.Blob{{}}},
		},
	}}
	edited := strings.Replace(script, "'topic' = 'shops'", "'topic' = 'others'", 1)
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
