package kafka

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
	"golang.org/x/sync/singleflight"

	"github.com/weirstream/weir/internal/remote/oauthtoken"
)

// This file configures sarama's SASL login, and caches the tokens of OAUTHBEARER.

// saslSettings adds the SASL login to the configuration of a connection. All connections use the
// same function, so that they share one OAUTHBEARER token.
type saslSettings func(*sarama.Config)

// settings returns the function that configures the login of s. For the two mechanisms with tokens,
// it creates the one token cache that all connections share.
func (s SASL) settings(l *logins) saslSettings {
	if s.Mechanism == "" {
		return func(*sarama.Config) {}
	}
	var provider sarama.AccessTokenProvider
	mechanism := sarama.SASLMechanism(s.Mechanism)
	switch s.Mechanism {
	case sarama.SASLTypeOAuth:
		provider = s.tokens(l)
	case MechanismMSK:
		mechanism, provider = sarama.SASLTypeOAuth, s.AWS.tokens(l)
	}
	return func(cfg *sarama.Config) {
		cfg.Net.SASL.Enable = true
		cfg.Net.SASL.Mechanism = mechanism
		cfg.Net.SASL.Version = sarama.SASLHandshakeV1
		cfg.Net.SASL.User, cfg.Net.SASL.Password = s.Username, s.Password
		cfg.Net.SASL.TokenProvider = provider
		switch s.Mechanism {
		case sarama.SASLTypeSCRAMSHA256:
			cfg.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{hash: scram.SHA256} }
		case sarama.SASLTypeSCRAMSHA512:
			cfg.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{hash: scram.SHA512} }
		}
	}
}

// scramClient is one SCRAM conversation.
type scramClient struct {
	hash         scram.HashGeneratorFcn
	conversation *scram.ClientConversation
}

// Begin implements sarama.SCRAMClient. Unlike RFC 5802, Kafka does not normalize names and passwords.
func (c *scramClient) Begin(user, password, authzID string) error {
	client, err := c.hash.NewClientUnprepped(user, password, authzID)
	if err != nil {
		return fmt.Errorf("SCRAM credentials of %s: %w", user, err)
	}
	c.conversation = client.NewConversation()
	return nil
}

// Step implements sarama.SCRAMClient.
func (c *scramClient) Step(challenge string) (string, error) { return c.conversation.Step(challenge) }

// Done implements sarama.SCRAMClient.
func (c *scramClient) Done() bool { return c.conversation.Done() }

// tokens caches the bearer token of OAUTHBEARER. Concurrent callers share one fetch and its result.
type tokens struct {
	// source names where tokens come from, for errors.
	source     string
	extensions map[string]string
	fetch      func() (*oauth2.Token, error)
	// logins, unless it is nil, tells whether a broker has refused the token.
	logins *logins
	// asked lets concurrent callers share one fetch.
	asked singleflight.Group
	mu    struct {
		sync.Mutex
		token *oauth2.Token
		// asked is when the last fetch ended.
		asked time.Time
		// until is when the token must be replaced. It is zero if the endpoint gave no expiry, in
		// which case each login fetches a new token.
		until time.Time
	}
}

const (
	tokenTimeout = 5 * time.Second
	// tokenLeft ensures that a token is used only while at least 1/tokenLeft of its lifetime
	// remains. A SASL session lasts as long as its token, and sarama re-authenticates only near the
	// end of the session. It must then get a new token, and not the one that is about to expire.
	tokenLeft = 5
	// tokenRetry is the least time between two fetches that refused logins cause. A token may have
	// been revoked, but a broker also refuses good ones when it is busy.
	tokenRetry = 5 * time.Second
)

func (s SASL) tokens(l *logins) *tokens {
	client := &http.Client{
		Timeout: tokenTimeout, Transport: &http.Transport{DisableKeepAlives: true, Proxy: http.ProxyFromEnvironment},
	}
	return &tokens{source: s.TokenURL, extensions: s.Extensions, logins: l, fetch: func() (*oauth2.Token, error) {
		return oauthtoken.Fetch(context.Background(), client, &clientcredentials.Config{
			ClientID: s.Username, ClientSecret: s.password(), TokenURL: s.TokenURL, Scopes: s.Scopes,
		})
	}}
}

// Token implements sarama.AccessTokenProvider. It is asked at each connection and re-authentication.
func (t *tokens) Token() (*sarama.AccessToken, error) {
	token, err := t.current()
	if err != nil {
		return nil, fmt.Errorf("get an access token from %s: %w", t.source, err)
	}
	return &sarama.AccessToken{Token: token.AccessToken, Extensions: t.extensions}, nil
}

// current returns the cached token, and fetches a new one if that is near its expiry or a broker
// has refused a login. Concurrent callers share one fetch. If the fetch fails, the old token serves
// until it expires.
func (t *tokens) current() (*oauth2.Token, error) {
	t.mu.Lock()
	token, until, asked := t.mu.token, t.mu.until, t.mu.asked
	t.mu.Unlock()
	// A refusal within tokenRetry of the last fetch does not cause another one.
	refused := t.logins != nil && t.logins.refusedAfter(asked.Add(tokenRetry))
	if token != nil && time.Now().Before(until) && !refused {
		return token, nil
	}
	got, err, _ := t.asked.Do("", func() (any, error) {
		next, err := t.fetch()
		t.mu.Lock()
		defer t.mu.Unlock()
		t.mu.asked = time.Now()
		if err != nil && token != nil && time.Now().Before(token.Expiry) {
			return token, nil
		}
		if err != nil {
			return nil, err
		}
		t.mu.token, t.mu.until = next, next.Expiry
		if !next.Expiry.IsZero() {
			t.mu.until = next.Expiry.Add(-time.Until(next.Expiry) / tokenLeft)
		}
		return next, nil
	})
	if err != nil {
		return nil, err
	}
	return got.(*oauth2.Token), nil
}
