package iceberg

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// The options of a catalog, under Iceberg's names.
const (
	Warehouse = "warehouse"
	Prefix    = "prefix"
	// HeaderPrefix precedes the name of an HTTP header that each request to the catalog has.
	HeaderPrefix = "header."

	Token      = "token"
	Credential = "credential"
	Scope      = "scope"
	Audience   = "audience"
	Resource   = "resource"
	TokenURI   = "oauth2-server-uri"
	AuthType   = "rest.auth.type"

	SigV4          = "rest.sigv4-enabled"
	SigningRegion  = "rest.signing-region"
	SigningName    = "rest.signing-name"
	SigningKeyID   = "rest.access-key-id"
	SigningSecret  = "rest.secret-access-key"
	SigningSession = "rest.session-token"

	FileIO      = "io-impl"
	Region      = "client.region"
	S3Region    = "s3.region"
	S3Endpoint  = "s3.endpoint"
	S3PathStyle = "s3.path-style-access"
	S3KeyID     = "s3.access-key-id"
	S3Secret    = "s3.secret-access-key"
	S3Session   = "s3.session-token"
	S3SSEType   = "s3.sse.type"
	S3SSEKey    = "s3.sse.key"
)

// choices has each option, and its values if only some are allowed. Their case does not matter.
var choices = map[string][]string{
	Warehouse: nil, Prefix: nil, Token: nil, Credential: nil, Scope: nil, Audience: nil, Resource: nil, TokenURI: nil,
	SigningRegion: nil, SigningName: nil, SigningKeyID: nil, SigningSecret: nil, SigningSession: nil,
	Region: nil, S3Region: nil, S3Endpoint: nil, S3KeyID: nil, S3Secret: nil, S3Session: nil,
	AuthType: {"none", "oauth2", "sigv4"}, SigV4: {"true", "false"}, S3PathStyle: {"true", "false"},
	S3SSEType: {"none", "s3", "kms"}, S3SSEKey: nil,
	// The scheme of a table's location selects the store, so these all mean the same.
	FileIO: {
		"org.apache.iceberg.aws.s3.S3FileIO", "org.apache.iceberg.io.ResolvingFileIO",
		"org.apache.iceberg.hadoop.HadoopFileIO",
	},
	// These tune Java's client, and change nothing that is written.
	"cache-enabled": nil, "cache.expiration-interval-ms": nil, "rest-metrics-reporting-enabled": nil,
	"token-refresh-enabled": {"true"}, "s3.remote-signing-enabled": {"false"},
}

// OptionError is a wrong option of a catalog. It never holds the option's value.
type OptionError struct {
	// Option is "uri", or a key of Catalog.Options.
	Option  string
	Problem string
}

// Error names the option and its problem.
func (e *OptionError) Error() string { return "the catalog option " + e.Option + " " + e.Problem }

// Check returns the joined OptionErrors of c, or nil. It does no I/O.
func (c Catalog) Check() error {
	var all []error
	report := func(option, problem string) {
		if problem != "" {
			all = append(all, &OptionError{option, problem})
		}
	}

	report("uri", addressProblem(c.URI))
	for _, name := range slices.Sorted(maps.Keys(c.Options)) {
		report(name, optionProblem(name, c.Options[name]))
	}
	for _, pair := range [][2]string{{S3KeyID, S3Secret}, {SigningKeyID, SigningSecret}} {
		if (c.Options[pair[0]] == "") != (c.Options[pair[1]] == "") {
			report(pair[0], "and "+pair[1]+" belong together; set both or neither")
		}
	}
	if c.Options[S3SSEKey] != "" && !strings.EqualFold(c.Options[S3SSEType], "kms") {
		report(S3SSEKey, "has no effect; set "+S3SSEType+" to kms, or remove it")
	}
	return errors.Join(all...)
}

// IsOption reports whether name is a key of Catalog.Options, as opposed to a property of a table.
// That includes the unsupported options of the stores and the logins, which Check refuses.
func IsOption(name string) bool {
	_, known := choices[name]
	return known || slices.ContainsFunc([]string{HeaderPrefix, "rest.", "s3.", "client.", "adls.", "gcs."},
		func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

func optionProblem(name, value string) string {
	if header, ok := strings.CutPrefix(name, HeaderPrefix); ok {
		if !httpguts.ValidHeaderFieldName(header) || !httpguts.ValidHeaderFieldValue(value) {
			return "is not a valid HTTP header"
		}
		return ""
	}

	allowed, known := choices[name]
	switch {
	case !known:
		return "is not supported; remove it"
	case name == TokenURI, name == S3Endpoint:
		return addressProblem(value)
	case allowed != nil && !slices.ContainsFunc(allowed, func(a string) bool { return strings.EqualFold(a, value) }):
		return "must be " + strings.Join(allowed, " or ")
	}
	return ""
}

func addressProblem(address string) string {
	u, err := url.Parse(address)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return "must be a URL that starts with http:// or https://"
	case u.User != nil:
		return fmt.Sprintf("must not hold a user or a password; use %s or %s", Credential, Token)
	}
	return ""
}
