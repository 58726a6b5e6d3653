package pgdial

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/base/loopback"
	"github.com/weirstream/weir/internal/remote/postgres"
)

// The driver's default sslmode, prefer, checks no certificate, falls back to a connection without
// TLS, and sends the password in clear text if the server asks for that. Whoever answers at the
// address could thus get the password. This file has Weir's stricter defaults.

// trust has what a URL, or else the environment, says about checking the server.
type trust struct{ mode, authority string }

func trustOf(url postgres.URL) trust {
	// In the environment, these modes only repeat the default, and say nothing about this server.
	general := os.Getenv("PGSSLMODE")
	if general == "prefer" || general == "allow" {
		general = ""
	}
	return trust{
		mode:      cmp.Or(url.Parameter("sslmode"), general),
		authority: cmp.Or(url.Parameter("sslrootcert"), os.Getenv("PGSSLROOTCERT")),
	}
}

// raisedMode returns the sslmode that makes the driver check the server against a named authority.
// It is "" if the driver needs no other mode. The driver itself raises require to verify-ca.
func (t trust) raisedMode() string {
	switch {
	case t.authority == "":
		return ""
	case t.mode == "":
		return "verify-full"
	case t.mode == "prefer", t.mode == "allow":
		return "verify-ca"
	}
	return ""
}

// guard keeps config from sending a password in clear text to an unchecked server on another
// machine. A user who states an sslmode or a require_auth has made that choice.
//
// guard returns the advice for a login that fails because of Weir's defaults. It returns "" if none
// of them applies.
func (t trust) guard(config *pgconn.Config) (advice string) {
	if t.raisedMode() != "" {
		return "with sslrootcert, the server needs TLS and a certificate from that authority; " +
			"if the certificate has another host name, add sslmode=verify-ca to the URL"
	}
	if t.mode != "" || config.RequireAuth != "" ||
		!slices.ContainsFunc(slices.Concat(attemptsByHost(config)...), isRemoteAndUnchecked) {
		return ""
	}

	config.RequireAuth = "!password"
	return "a server that asks for the password in clear text, as for LDAP or a token, needs an sslmode in the URL; " +
		"add sslmode=verify-full and sslrootcert=FILE, or sslmode=require to trust it unchecked"
}

func isRemoteAndUnchecked(attempt *pgconn.FallbackConfig) bool {
	network, _ := pgconn.NetworkAddress(attempt.Host, attempt.Port)
	isChecked := attempt.TLSConfig != nil && !attempt.TLSConfig.InsecureSkipVerify
	return network == "tcp" && !loopback.Is(attempt.Host) && !isChecked
}

// driverBrokeOff reports whether the driver itself has ended a login to a server that answers. The
// driver has no type for those errors, so this rules out the other causes.
func driverBrokeOff(err error) bool {
	others := []error{
		io.EOF, io.ErrUnexpectedEOF, context.Canceled, pgconn.ErrReadOnlyConnection, pgconn.ErrReadWriteConnection,
		pgconn.ErrStandbyConnection, pgconn.ErrPrimaryConnection,
	}
	return !errors.As(err, new(net.Error)) && !errors.As(err, new(*pgconn.PgError)) &&
		!slices.ContainsFunc(others, func(other error) bool { return errors.Is(err, other) })
}
