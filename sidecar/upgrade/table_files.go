package upgrade

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/internal/formats/textfile"
)

// checkTableFiles refuses the upgrade if the job has loaded a table from a file whose encoding this
// binary does not read, such as UTF-16 without a byte order mark.
func (u *Upgrade) checkTableFiles(ctx context.Context) error {
	for _, file := range u.last.TableFiles {
		content, err := u.job.Catalog.Content(ctx, file.Blob)
		if err != nil {
			return fmt.Errorf("the stored file of source %s: %w", file.Source, err)
		}
		if _, err := textfile.ToUTF8(content); err != nil {
			u.refuse(&RefusedError{fmt.Sprintf("source %s: %v, and run this command again once the job has loaded it",
				file.Source, err)})
		}
	}
	return nil
}
