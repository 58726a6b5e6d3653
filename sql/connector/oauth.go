package connector

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/syntax"
)

// Kafka's callback handler and Strimzi's use the same login module. The options of Strimzi's begin
// with "oauth.".

const oauthModule = "OAuthBearerLoginModule"

// oauthKeys is the entry of jaasKeys for oauthModule.
var oauthKeys = map[string]string{
	"clientId": "username", "clientSecret": "password", "scope": "scopes",
	"ssl.truststore.location": "oauth.tls.ca", "ssl.truststore.password": "oauth.tls.truststore_password",
	"ssl.keystore.location": "oauth.tls.cert oauth.tls.key", "ssl.keystore.password": "oauth.tls.keystore_password",
	"ssl.key.password": "oauth.tls.key_password",

	"oauth.token.endpoint.uri": "token_url", "oauth.client.id": "username", "oauth.client.secret": "password",
	"oauth.scope": "scopes", "oauth.audience": "oauth.audience",
	"oauth.access.token": "oauth.token", "oauth.access.token.location": "oauth.token_file",
	"oauth.client.assertion": "oauth.assertion.jwt", "oauth.client.assertion.location": "oauth.assertion.jwt_file",
	"oauth.ssl.truststore.location": "oauth.tls.ca", "oauth.ssl.truststore.password": "oauth.tls.truststore_password",
}

// oauthOnlyValues has the options for which Weir can honor one value, or a list with that value.
var oauthOnlyValues = map[string]string{
	"oauth.client.assertion.type":         "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
	"oauth.client.credentials.grant.type": "client_credentials",
	"ssl.enabled.protocols":               "TLSv1.2",
}

// oauthTuning lists the options that are ignored. They tune Java's HTTP client, or tell it how to read
// a token. Weir reads only the expiry, and replaces a token that a broker refuses.
var oauthTuning = strings.Fields(`
	oauth.access.token.is.jwt oauth.config.id oauth.connect.timeout.seconds oauth.enable.metrics
	oauth.fallback.username.claim oauth.fallback.username.prefix oauth.http.retries oauth.http.retry.pause.millis
	oauth.include.accept.header oauth.max.token.expiry.seconds oauth.read.timeout.seconds
	oauth.ssl.secure.random.implementation oauth.tokens.not.jwt oauth.username.claim oauth.username.prefix
	ssl.protocol ssl.secure.random.implementation`)

// extensionName returns the name of the SASL extension that an option of a login module gives.
func extensionName(option string) (name string, ok bool) {
	if name, ok = strings.CutPrefix(option, "extension_"); ok {
		return name, true
	}
	return strings.CutPrefix(option, "oauth.sasl.extension.")
}

// otherOAuthOption returns the settings for an option of oauthModule that is not in oauthKeys. Its
// error names the option only if that has a known prefix, and so is no part of a secret.
func otherOAuthOption(o syntax.Option, report *syntax.Report) ([]Setting, error) {
	switch name, only := strings.TrimPrefix(o.Key, "oauth."), oauthOnlyValues[o.Key]; {
	case name == "ssl.truststore.certificates":
		return []Setting{{o.Pos, []string{"kafka", "properties", "https.ca.pem"}, o.Value}}, nil
	case name == "ssl.truststore.type", name == "ssl.keystore.type": // the content of the file decides
	case name == nameCheck:
		if o.Value == "" {
			report.WarnOnce(o.Pos, "the login's option "+o.Key+" is ignored; the name in the token endpoint's "+
				"certificate is always checked, and 'weir.kafka.sasl.oauth.tls.server_name' can give that name")
		}
	case slices.Contains(oauthTuning, o.Key):
		report.Advise(o.Pos, "the login's option "+o.Key+" is ignored")
	case only != "":
		if !slices.Contains(strings.Split(strings.ReplaceAll(peek(o), " ", ""), ","), only) {
			return nil, fmt.Errorf("the option %s is supported only with %s", o.Key, only)
		}
	default:
		return nil, refuseOAuthOption(o.Key)
	}
	return nil, nil
}

func refuseOAuthOption(name string) error {
	var advice string
	switch family, _, _ := strings.Cut(name, "."); {
	case len(name) > maxKey:
		return errJAASOption
	case strings.HasPrefix(name, "oauth.refresh.token"), strings.HasPrefix(name, "oauth.password.grant."):
		advice = "log in with oauth.client.secret, oauth.client.assertion.location or oauth.access.token.location"
	case name == "ssl.keystore.key", name == "ssl.keystore.certificate.chain":
		advice = "put the key and the certificate into one file, and name it in ssl.keystore.location"
	case strings.HasPrefix(name, "unsecuredLogin"):
		advice = "use a token endpoint, or give a token in oauth.access.token"
	case family == "oauth", family == "ssl":
		advice = "remove it if the job can do without"
	default:
		return errJAASOption
	}
	return fmt.Errorf("the option %s is not supported; %s", name, advice)
}

// oauthProperties takes the options properties.sasl.oauthbearer.NAME that have no counterpart in a
// pipeline file. Credentials among the others need a protocol with SASL, because Weir would
// otherwise send a token without TLS where Kafka's client sends none.
func oauthProperties(o *options) {
	const prefix = "properties.sasl.oauthbearer."
	o.choose(prefix+"assertion.algorithm", "RS256", "ES256") // the key decides
	o.choose(prefix+"assertion.claim.jti.include", "true", "false")
	o.choose(prefix+"header.urlencode", "true", "false")
	o.choose(prefix+"method", "oidc") // librdkafka's
	o.ignore(withPrefix(prefix, "clock.skew.seconds expected. jwks. scope.claim.name sub.claim.name"))

	credentials := withPrefix(prefix, "client. assertion.")
	i := slices.IndexFunc(o.rest, func(option syntax.Option) bool { return isListed(credentials, option.Key) })
	if i >= 0 && !slices.ContainsFunc(o.rest, asksForSASL) {
		o.report.Errorf(o.rest[i].Pos, "%s", loginNeedsSASL)
	}
}
