package kafka

import (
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
// outside a job.
func (o Options) Franz() []kgo.Opt {
	opts := []kgo.Opt{
		kgo.SeedBrokers(o.Brokers...), kgo.Dialer(o.dial), kgo.DisableClientMetrics(),
		kgo.RequestTimeoutOverhead(max(o.RequestTimeout, defaultRequestTimeout)),
	}
	if o.ClientID != "" {
		opts = append(opts, kgo.ClientID(o.ClientID))
	}
	if o.SASL.Mechanism != "" {
		opts = append(opts, kgo.SASL(o.SASL.franz()))
	}
	return opts
}

func (o Options) dial(ctx context.Context, network, addr string) (net.Conn, error) {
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

func (s SASL) franz() sasl.Mechanism {
	scramAuth := func(context.Context) (scram.Auth, error) {
		return scram.Auth{User: s.Username, Pass: s.password()}, nil
	}
	switch s.Mechanism {
	case sarama.SASLTypeSCRAMSHA256:
		return scram.Sha256(scramAuth)
	case sarama.SASLTypeSCRAMSHA512:
		return scram.Sha512(scramAuth)
	case sarama.SASLTypeOAuth:
		return s.tokens().franz()
	case MechanismMSK:
		return s.AWS.tokens().franz()
	}
	return plain.Plain(func(context.Context) (plain.Auth, error) {
		return plain.Auth{User: s.Username, Pass: s.password()}, nil
	})
}

func (t *tokens) franz() sasl.Mechanism {
	return oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		token, err := t.Token()
		if err != nil {
			return oauth.Auth{}, err
		}
		return oauth.Auth{Token: token.Token, Extensions: token.Extensions}, nil
	})
}
