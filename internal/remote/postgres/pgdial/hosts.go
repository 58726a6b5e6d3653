package pgdial

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// serverChecks has the check for each postgres.ServerType. For JDBC, a primary is a server that
// accepts writes.
var serverChecks = map[string]pgconn.ValidateConnectFunc{
	"primary":         pgconn.ValidateConnectTargetSessionAttrsReadWrite,
	"preferPrimary":   pgconn.ValidateConnectTargetSessionAttrsReadWrite,
	"secondary":       pgconn.ValidateConnectTargetSessionAttrsReadOnly,
	"preferSecondary": pgconn.ValidateConnectTargetSessionAttrsReadOnly,
}

// connectTo connects to the first host whose role fits serverType, a value of postgres.ServerType.
// With preferPrimary or preferSecondary, it falls back to any host if it has reached only servers
// of the other role. If config already has a check, from target_session_attrs, serverType is
// ignored.
func connectTo(ctx context.Context, config *pgconn.Config, serverType string) (*pgconn.PgConn, error) {
	if config.ValidateConnect != nil {
		return pgconn.ConnectConfig(ctx, config)
	}

	config.ValidateConnect = serverChecks[serverType]
	pg, err := pgconn.ConnectConfig(ctx, config)
	foundOther := errors.Is(err, pgconn.ErrReadOnlyConnection) || errors.Is(err, pgconn.ErrReadWriteConnection)
	if !foundOther || !strings.HasPrefix(serverType, "prefer") {
		return pg, err
	}

	config.ValidateConnect = nil
	return pgconn.ConnectConfig(ctx, config)
}

// attemptsByHost returns the driver's connection attempts, grouped by host. With sslmode=prefer, a
// host has one with TLS and then one without.
func attemptsByHost(config *pgconn.Config) [][]*pgconn.FallbackConfig {
	hosts := [][]*pgconn.FallbackConfig{{{Host: config.Host, Port: config.Port, TLSConfig: config.TLSConfig}}}
	for _, attempt := range config.Fallbacks {
		last := len(hosts) - 1
		if earlier := hosts[last][0]; attempt.Host == earlier.Host && attempt.Port == earlier.Port {
			hosts[last] = append(hosts[last], attempt)
		} else {
			hosts = append(hosts, []*pgconn.FallbackConfig{attempt})
		}
	}
	return hosts
}

// shuffleHosts puts the hosts in random order. The attempts of one host keep their order.
func shuffleHosts(config *pgconn.Config) {
	hosts := attemptsByHost(config)
	rand.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })

	attempts := slices.Concat(hosts...)
	config.Host, config.Port, config.TLSConfig = attempts[0].Host, attempts[0].Port, attempts[0].TLSConfig
	config.Fallbacks = attempts[1:]
}
