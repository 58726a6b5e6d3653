package upgrade

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/topology"
)

// checkLogins adds a refusal for each result of UncheckedDatabases.
func (u *Upgrade) checkLogins(ctx context.Context) error {
	for _, refusal := range UncheckedDatabases(ctx, u.job.Settings.Graph) {
		u.refuse(refusal)
	}
	return nil
}

// UncheckedDatabases returns an error for each database to which this binary refuses to log in,
// because it cannot check the server. The running job may have a binary that does not refuse.
//
// Other failures do not count, because this host need not reach the job's databases.
func UncheckedDatabases(ctx context.Context, g *topology.Graph) (refusals []error) {
	for _, database := range g.Databases() {
		if err := database.Probe(ctx); errors.Is(err, postgres.ErrUnchecked) {
			refusals = append(refusals, fmt.Errorf("the database of %s: %w", database.Name, err))
		}
	}
	return refusals
}
