package pgdial

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/remote/postgres"
)

// probeTimeout is the timeout for Connect, which gives each host a third of it (5 s) to answer,
// unless the URL has a connect_timeout.
const probeTimeout = 15 * time.Second

// Probe opens a connection and closes it. It returns nil if the server answers, even with an error.
func Probe(ctx context.Context, url postgres.URL) error {
	// Connect returns only the text of an error, so a hook notes whether the server has sent one.
	refused := false
	pg, err := Connect(ctx, url, probeTimeout, func(config *pgconn.Config) {
		config.OnPgError = func(*pgconn.PgConn, *pgconn.PgError) bool {
			refused = true
			return false
		}
	})
	if err == nil {
		Close(pg)
	}
	if refused {
		return nil
	}
	return err
}
