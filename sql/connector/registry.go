package connector

import (
	"regexp"
	"strings"

	"github.com/weirstream/weir/sql/syntax"
)

// registryKeys pairs the options of avro-confluent with keys below schema_registry. An option sets
// several keys if they are separated by a space.
var registryKeys = [][2]string{
	{"url", "url"},
	{"schema-registry.url", "url"},
	{"bearer-auth.token", "token"},
	{"properties.bearer.auth.token", "token"},
	{"properties.bearer.auth.issuer.endpoint.url", "oauth.token_url"},
	{"properties.bearer.auth.client.id", "oauth.client_id"},
	{"properties.bearer.auth.client.secret", "oauth.client_secret"},
	{"properties.bearer.auth.scope", "oauth.scopes"},
	{"properties.bearer.auth.logical.cluster", "logical_cluster"},
	{"properties.bearer.auth.identity.pool.id", "identity_pool"},
	{"ssl.truststore.location", "tls.ca"},
	{"ssl.keystore.location", "tls.cert tls.key"},
	{"ssl.truststore.password", "tls.truststore_password"},
	{"ssl.keystore.password", "tls.keystore_password"},
	{"ssl.key.password", "tls.key_password"},
}

// userInfo splits USER:PASSWORD at the first colon outside a reference to a variable.
var userInfo = regexp.MustCompile(`(?s)^((?:\$\{[^}]*\}|[^:])+):(.*)$`)

// registry takes the options for the schemas of the keys or the values. section is key_schema or schema.
func (t *Table) registry(o *options, prefix, section string) {
	for _, key := range withPrefix(prefix, "subject schema-registry.subject") {
		if subject, ok := o.take(key); ok {
			t.setOnBoth(setting(subject, section+".subject"))
		}
	}
	if inline, ok := o.take(prefix + "schema"); ok {
		t.setOnBoth(setting(inline, section+".text"))
	}

	checkTLS(o, prefix)
	for _, names := range registryKeys {
		if option, ok := o.takeSecret(prefix + names[0]); ok {
			for key := range strings.FieldsSeq(names[1]) {
				t.Job = append(t.Job, setting(option, "schema_registry."+key))
			}
		}
	}
	for _, key := range withPrefix(prefix, "basic-auth.user-info properties.basic.auth.user.info") {
		if option, ok := o.takeSecret(key); ok {
			t.registryLogin(option, o.report)
		}
	}

	o.choose(prefix+"basic-auth.credentials-source", "USER_INFO")
	o.choose(prefix+"properties.basic.auth.credentials.source", "USER_INFO")
	for _, key := range withPrefix(prefix, "bearer-auth.credentials-source properties.bearer.auth.credentials.source") {
		const inherit = "SASL_OAUTHBEARER_INHERIT"
		if o.choose(key, "STATIC_TOKEN", "OAUTHBEARER", inherit) == inherit {
			t.Job = append(t.Job, Setting{o.at, []string{"schema_registry", "oauth", "inherit"}, "true"})
		}
	}
}

// registryLogin splits an option with the value USER:PASSWORD into the two settings of the
// registry.
func (t *Table) registryLogin(option syntax.Option, report *syntax.Report) {
	text, ok := t.credentials(option, "schema_registry")
	if !ok {
		return
	}
	parts := userInfo.FindStringSubmatch(text)
	if parts == nil {
		report.Errorf(option.Pos, "'%s' needs the form 'USER:PASSWORD'", option.Key)
		return
	}

	t.Job = append(t.Job,
		Setting{option.Pos, []string{"schema_registry", "username"}, parts[1]},
		Setting{option.Pos, []string{"schema_registry", "password"}, parts[2]})
}
