package restore

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// copyTableFiles copies the table files of a savepoint to the run of the attempt, because checkpoints
// must not depend on the savepoint.
func (a *attempt) copyTableFiles(ctx context.Context, s stored.Savepoint) error {
	a.point.Base.TableFiles = nil
	for i, t := range s.TableFiles {
		content, err := s.Content(ctx, t.Blob)
		if err == nil {
			t.Blob, err = a.Catalog.Put(ctx, fmt.Sprintf("%s/table-restored-%d", a.point.Run, i), content)
		}
		if err != nil {
			return fmt.Errorf("copying the file of source %s from %s: %w", t.Source, s, err)
		}
		a.point.Base.TableFiles = append(a.point.Base.TableFiles, t)
	}
	return nil
}
