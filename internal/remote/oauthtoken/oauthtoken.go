// Package oauthtoken gets the access tokens of OAuth 2 for the brokers and for the schema registry.
// A Client makes the requests, a Cache decides when to make one, and an Error explains a failure. The
// logins of cloud stores use only the Cache.
//
// Token endpoints are written for Kafka's Java client, which reads a response as JSON whatever its
// content type, takes access_token or else id_token, and finds the expiry in the token itself.
// Package oauth2 is stricter. For example, it rejects an expires_in with a fraction, which the helper
// of Google's Managed Kafka sends. So the response is rewritten before that package reads it.
package oauthtoken

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// exchange sends one request for a token. The token expires at the earlier one of expires_in and its
// claim exp. Its Expiry is zero if it has neither.
func exchange(ctx context.Context, client *http.Client, config *clientcredentials.Config) (*oauth2.Token, error) {
	lenient := *client
	lenient.Transport = rewriting{cmp.Or(client.Transport, http.DefaultTransport)}
	token, err := config.Token(context.WithValue(ctx, oauth2.HTTPClient, &lenient))
	if err != nil {
		return nil, err
	}

	claimed := claimedExpiry(token.AccessToken)
	if !claimed.IsZero() && (token.Expiry.IsZero() || claimed.Before(token.Expiry)) {
		token.Expiry = claimed
	}
	return token, nil
}

// maxResponse is as much as package oauth2 reads.
const maxResponse = 1 << 20

// rewriting applies rewrite to each successful response.
type rewriting struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t rewriting) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(r)
	if err != nil || resp.StatusCode/100 != 2 {
		return resp, err
	}

	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	if err != nil {
		return nil, err
	}
	if strict, ok := rewrite(body); ok {
		body = strict
		resp.Header.Set("Content-Type", "application/json")
	}
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return resp, nil
}

// rewrite returns the token and its lifetime in the form of RFC 6749. ok is false if body is not a
// JSON object with a token.
func rewrite(body []byte) (strict []byte, ok bool) {
	var fields map[string]any
	if json.Unmarshal(body, &fields) != nil {
		return nil, false
	}
	access, _ := fields["access_token"].(string)
	id, _ := fields["id_token"].(string)
	token := cmp.Or(strings.TrimSpace(access), strings.TrimSpace(id))

	strict, err := json.Marshal(map[string]any{"access_token": token, "expires_in": seconds(fields["expires_in"])})
	return strict, err == nil && token != ""
}

// claimedExpiry returns the claim exp of a JWT, or the zero time. It does not check the signature,
// because the claim only tells when to get the next token.
func claimedExpiry(token string) time.Time {
	parts := strings.Split(token, ".")
	// A JWT has a header, a payload and a signature. Any other token is opaque.
	if len(parts) != 3 {
		return time.Time{}
	}
	payload, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
	var claims map[string]any
	if err != nil || json.Unmarshal(payload, &claims) != nil || seconds(claims["exp"]) == 0 {
		return time.Time{}
	}
	return time.Unix(seconds(claims["exp"]), 0)
}

// maxSeconds is in the year 2286, as a Unix time.
const maxSeconds = 1e10

// seconds returns the whole part of a JSON number, or of a number in a string. It returns 0 for any
// other value, and for one that is negative or absurdly large.
func seconds(value any) int64 {
	number, _ := value.(float64)
	if text, ok := value.(string); ok {
		number, _ = strconv.ParseFloat(text, 64) // 0 or infinite after an error
	}
	if number > 0 && number < maxSeconds {
		return int64(number)
	}
	return 0
}
