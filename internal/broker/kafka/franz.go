package kafka

import (
	"cmp"
	"context"
	"errors"
	"net"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/weirstream/weir/internal/base/tcp"
)

// Franz returns the options for a franz-go client. Commands use one to read and write records
// outside a job. As a method, it would make each package that uses Options compile that client's generic types.
func Franz(o Options) []kgo.Opt {
	o.History = cmp.Or(o.History, new(History))
	opts := []kgo.Opt{
		kgo.SeedBrokers(o.Brokers...), kgo.Dialer(o.dial), kgo.DisableClientMetrics(),
		kgo.RequestTimeoutOverhead(max(o.RequestTimeout, defaultRequestTimeout)),
	}
	if o.ClientID != "" {
		opts = append(opts, kgo.ClientID(o.ClientID))
	}
	if o.SASL.Mechanism != "" {
		opts = append(opts, kgo.SASL(o.SASL.franz(&o.History.logins)))
	}
	return opts
}

// dial opens a connection for franz-go. With SASL or TLS, the broker may refuse the login, so the
// rules of logins.go apply: the dial is delayed after a recent refusal, and the connection is
// wrapped in a franzConn, which notices further refusals.
func (o Options) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if o.SASL.Mechanism == "" && !o.TLS.Enable {
		return o.connect(ctx, network, addr)
	}

	l := &o.History.logins
	if err := l.awaitTurn(ctx, addr); err != nil {
		return nil, err
	}
	conn, err := o.connect(ctx, network, addr)
	if err != nil {
		return nil, l.judge(addr, err, false)
	}
	return &franzConn{Conn: conn, addr: addr, logins: l}, nil
}

// connect dials addr and performs the TLS handshake, if TLS is enabled, within the dial timeout.
func (o Options) connect(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, or(o.DialTimeout, defaultDialTimeout))
	defer cancel()
	conn, err := tcp.OrSystem(o.Network).Dial(ctx, network, addr)
	if err != nil || !o.TLS.Enable {
		return conn, err
	}
	secured, err := o.TLS.handshake(ctx, conn, addr)
	if err != nil {
		return nil, errors.Join(&handshakeError{err}, conn.Close())
	}
	return secured, nil
}

// franz returns the franz-go mechanism for s. It reads the password at each login, so that a
// changed password file takes effect.
func (s SASL) franz(l *logins) sasl.Mechanism {
	scramAuth := func(context.Context) (scram.Auth, error) {
		return scram.Auth{User: s.Username, Pass: s.password()}, nil
	}
	switch s.Mechanism {
	case sarama.SASLTypeSCRAMSHA256:
		return scram.Sha256(scramAuth)
	case sarama.SASLTypeSCRAMSHA512:
		return scram.Sha512(scramAuth)
	case sarama.SASLTypeOAuth:
		return franzTokens{s.tokens(l)}
	case MechanismMSK:
		return franzTokens{s.AWS.tokens(l)}
	}
	return plain.Plain(func(context.Context) (plain.Auth, error) {
		return plain.Auth{User: s.Username, Pass: s.password()}, nil
	})
}

// franzTokens is OAUTHBEARER for franz-go.
type franzTokens struct{ *tokens }

// Name implements sasl.Mechanism.
func (franzTokens) Name() string { return sarama.SASLTypeOAuth }

// Authenticate implements sasl.Mechanism.
func (t franzTokens) Authenticate(ctx context.Context, addr string) (sasl.Session, []byte, error) {
	token, err := t.Token()
	if err != nil {
		return nil, nil, t.logins.judge(addr, err, false)
	}
	return oauth.Auth{Token: token.Token, Extensions: token.Extensions}.AsMechanism().Authenticate(ctx, addr)
}
