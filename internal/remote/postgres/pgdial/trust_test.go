package pgdial

import (
	"context"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/weirstream/weir/internal/remote/postgres"
)

// askForThePassword is a server without TLS. It passes on the password that it gets in clear text.
func askForThePassword(c net.Conn, got chan<- string) {
	defer c.Close()
	b := pgproto3.NewBackend(c, c)
	first, _ := b.ReceiveStartupMessage()
	if _, ok := first.(*pgproto3.SSLRequest); ok {
		fmt.Fprint(c, "N")
		if _, err := b.ReceiveStartupMessage(); err != nil {
			return
		}
	}

	b.Send(&pgproto3.AuthenticationCleartextPassword{})
	b.Flush()
	if password, err := b.Receive(); err == nil {
		got <- password.(*pgproto3.PasswordMessage).Password
		b.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "28P01"})
		b.Flush()
	}
}

func TestAPasswordInClearTextNeedsACheckedServerOrConsent(t *testing.T) {
	_, ca := selfSigned(t, "127.0.0.1")
	for _, c := range []struct {
		host, query, mode, authority string
		sent                         bool
	}{
		{host: "db.example"},
		{host: "localhost,db.example"},
		{host: "db.example", mode: "prefer"},
		{host: "db.example", query: "sslrootcert=" + ca},
		{host: "db.example", query: "sslmode=prefer&sslrootcert=" + ca},
		{host: "localhost", query: "sslrootcert=" + ca},
		{host: "localhost", authority: ca},
		{host: "localhost", sent: true},
		{host: "db.example", query: "sslmode=disable", sent: true},
		{host: "db.example", query: "sslmode=prefer", sent: true},
		{host: "db.example", query: "require_auth=password", sent: true},
		{host: "db.example", mode: "disable", sent: true},
	} {
		t.Setenv("PGSSLMODE", c.mode)
		t.Setenv("PGSSLROOTCERT", c.authority)
		url, err := postgres.ParseURL("postgres://u:horse@" + c.host + "/d?" + c.query)
		must(t, err)

		got := make(chan string, 4)
		_, err = Connect(t.Context(), url, time.Hour, func(config *pgconn.Config) {
			config.LookupFunc = func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }
			config.DialFunc = func(context.Context, string, string) (net.Conn, error) {
				client, server := net.Pipe()
				go askForThePassword(server, got)
				return client, nil
			}
		})
		if sent := len(got) > 0; sent != c.sent || errors.Is(err, postgres.ErrUnchecked) == c.sent {
			t.Errorf("%+v: the password was sent: %v, and the error is %v", c, sent, err)
		}
	}
}
