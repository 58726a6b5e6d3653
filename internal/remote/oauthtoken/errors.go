package oauthtoken

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"github.com/weirstream/weir/internal/report/excerpt"
)

// Error is the failure to get a token. Its text has no secret, and is one line of limited length.
type Error struct {
	// Refused is true if the endpoint has answered, and will answer the same until a setting changes.
	// Any other failure is an outage.
	Refused bool

	// from is the source of tokens, what is the event, and advice may be empty.
	from, what, advice string
	// cause is the error of the connection, or nil.
	cause      error
	doubt      doubt
	retryAfter time.Duration
}

// Error implements error.
func (e *Error) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("no access token from %s: %s; %s", e.from, e.what, e.advice), "; ")
}

// Unwrap returns the error of the connection, or nil.
func (e *Error) Unwrap() error { return e.cause }

// doubt tells how likely a failure is to hide the real cause. One fetch may send the credentials in
// several styles. An endpoint that does not take a style answers vaguely, or says that the
// credentials are wrong. So the failure with the least doubt is reported, and one that is certain
// makes further styles needless.
type doubt int

const (
	// certain is a failure that does not depend on the style, such as a wrong URL.
	certain doubt = iota
	// crashed is the status 500. It precedes blamesClient, so that an outage never blames the secret.
	crashed
	// blamesClient is a refusal of the credentials.
	blamesClient
	// vague is a refusal that names no known cause.
	vague
)

// After the status 429, the next request waits for the response's Retry-After, within these limits.
const minRetryAfter, maxRetryAfter = time.Second, 30 * time.Second

// shownURL returns a URL without the parts that may hold a secret.
func shownURL(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return "an invalid URL"
	}
	return u.Scheme + "://" + u.Host + u.EscapedPath()
}

// explain returns the Error for the failure of one request, which has carried secrets.
func (o *Options) explain(err error, secrets []string) *Error {
	e := &Error{from: shownURL(o.URL)}
	answer, answered := errors.AsType[*oauth2.RetrieveError](err)
	connection, failed := errors.AsType[*url.Error](err)
	switch {
	case answered:
		code, description := errorFields(answer)
		e.what = describeResponse(answer.Response.StatusCode, code, description, secrets)
		o.classify(e, answer.Response, code)
	case failed && connection.Op == "parse": // its text would quote the URL
		e.what, e.Refused = "correct "+o.Keys.URL, true
	case failed:
		e.what, e.cause = excerpt.Of(connection.Err.Error(), secrets), connection.Err
		e.advice = o.adviseOnConnection(connection.Err)
	default:
		e.what, e.doubt = "the response has no token", crashed
		e.advice = "if this lasts, check " + o.Keys.URL + " and any proxy in front of the endpoint"
	}
	return e
}

// errorFields returns the members error and error_description of RFC 6749. It returns no other part
// of the body, because a proxy's page may repeat the whole request.
func errorFields(answer *oauth2.RetrieveError) (code, description string) {
	var fields struct {
		Code        string `json:"error"`
		Description string `json:"error_description"`
	}
	_ = json.Unmarshal(answer.Body, &fields) // package oauth2 has read a form, but no mislabelled JSON
	return cmp.Or(fields.Code, answer.ErrorCode), cmp.Or(fields.Description, answer.ErrorDescription)
}

// The error codes of RFC 6749, 8628 and 8707, by their meaning. They are shown even if a secret has
// the same letters.
const (
	outageCodes  = "temporarily_unavailable server_error slow_down"
	requestCodes = "invalid_scope invalid_target invalid_grant unsupported_grant_type"
	clientCodes  = "invalid_client unauthorized_client access_denied invalid_request"
)

func isAmong(code, codes string) bool { return slices.Contains(strings.Fields(codes), code) }

// describeResponse returns the status, the code and the description. The endpoint's own words are
// in quotes.
func describeResponse(status int, code, description string, secrets []string) string {
	text := "HTTP " + strconv.Itoa(status)
	if isAmong(code, outageCodes+" "+requestCodes+" "+clientCodes) {
		text += " " + code
	} else if code != "" {
		text += " " + strconv.Quote(excerpt.Of(code, secrets))
	}
	if description != "" {
		text += " " + strconv.Quote(excerpt.Of(description, secrets))
	}
	return text
}

// classify sets the class and the advice of e for an error response.
func (o *Options) classify(e *Error, response *http.Response, code string) {
	switch status := response.StatusCode; {
	case status == http.StatusTooManyRequests:
		e.advice = "the token endpoint limits the rate of requests"
		wait, _ := strconv.ParseInt(response.Header.Get("Retry-After"), 10, 32) // 0 for a date
		e.retryAfter = min(max(time.Duration(wait)*time.Second, minRetryAfter), maxRetryAfter)
	case status >= http.StatusInternalServerError, status == http.StatusRequestTimeout, status == http.StatusTooEarly,
		isAmong(code, outageCodes):
		e.advice = "the token endpoint is unavailable"
		if status == http.StatusInternalServerError {
			e.doubt = crashed
		}
	default:
		e.Refused = true
		e.advice, e.doubt = o.adviseOnRefusal(status, code)
	}
}

func (o *Options) adviseOnRefusal(status int, code string) (string, doubt) {
	keys := &o.Keys
	switch {
	case code == "invalid_scope":
		return "correct " + keys.Scopes + ", or grant the client those scopes", certain
	case code == "invalid_grant" && o.Assertion.Given():
		return "the token endpoint refused the assertion (" + keys.Section + ".assertion)", certain
	case isAmong(code, requestCodes):
		return "check what the identity provider allows this client, and " + keys.Scopes, certain
	case code == "invalid_client", status == http.StatusUnauthorized:
		return "the token endpoint refused " + o.credentials(), blamesClient
	case status == http.StatusNotFound, status == http.StatusMethodNotAllowed:
		return "correct " + keys.URL, certain
	case status/100 == 3:
		return "a redirect to another server or to http is not followed, so set " + keys.URL + " to its target", certain
	}
	return "check " + keys.URL + ", and what the identity provider allows this client", vague
}

// credentials names what proves the client's identity.
func (o *Options) credentials() string {
	if current(o.Secret) == "" && o.Assertion.Given() {
		return fmt.Sprintf("the client ID or the assertion (%s, %s.assertion)", o.Keys.ClientID, o.Keys.Section)
	}
	return fmt.Sprintf("the client ID or secret (%s, %s)", o.Keys.ClientID, o.Keys.Secret)
}

// TrustAdvice is the fix for an unknown authority, where a client has no settings for TLS.
const TrustAdvice = "set the environment variable SSL_CERT_FILE to a PEM file with the certificate's authority"

func (o *Options) adviseOnConnection(err error) string {
	section := o.Keys.Section + ".tls"
	switch {
	case o.Keys.Section == "" && errors.As(err, new(x509.UnknownAuthorityError)):
		return TrustAdvice
	case o.Keys.Section == "":
		return "check " + o.Keys.URL
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "name the authority of the token endpoint's certificate in " + section + ".ca"
	case errors.As(err, new(x509.HostnameError)):
		return "correct " + o.Keys.URL + ", or give the certificate's name in " + section + ".server_name"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return "the token endpoint needs a valid certificate"
	}
	return "the token endpoint cannot be reached (" + o.Keys.URL + ", " + section + ")"
}
