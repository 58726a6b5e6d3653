package config

import (
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/schema/registry"
	"github.com/weirstream/weir/internal/secret"
)

// SchemaRegistry is the connection to a registry with Confluent's REST API.
type SchemaRegistry struct {
	URL      []string          `key:"url" doc:"Base URL of the schema registry, or those of several of its servers. Apicurio's ends with /apis/ccompat/v7, or v6 in older releases."`
	Username string            `key:"username" doc:"User name or API key for basic authentication."`
	Password string            `key:"password" secret:"true" doc:"Password or API secret for basic authentication."`
	Token    string            `key:"token" secret:"true" doc:"Bearer token, in place of username and password."`
	Timeout  time.Duration     `key:"timeout" default:"10s" min:"100ms" max:"10m" doc:"Timeout of one request. A running job repeats a failed request until the registry answers."`
	TLS      SchemaRegistryTLS `key:"tls"`

	// These follow the keys that end in _file, and are nil without them.
	PasswordFile, TokenFile *secret.Text
}

// SchemaRegistryTLS configures the connections to an https URL of the registry.
type SchemaRegistryTLS struct {
	CA         string `key:"ca" doc:"PEM file with the certificate authorities that sign the registry's certificate; the system's if empty."`
	Cert       string `key:"cert" doc:"PEM file with the client's certificate, for mutual TLS."`
	Key        string `key:"key" doc:"PEM file with the client's private key."`
	ServerName string `key:"server_name" doc:"Name that the registry's certificate must contain, if it differs from the host name."`
}

// Client returns a client of the registry, or nil if there is no URL. It does not connect.
func (s *SchemaRegistry) Client() (*registry.Client, error) {
	if len(s.URL) == 0 {
		return nil, nil
	}
	files := secret.NewClientTLS("schema_registry.tls", s.TLS.CA, s.TLS.Cert, s.TLS.Key)
	secure, err := files.Config(s.TLS.ServerName)
	if err != nil {
		return nil, err
	}
	return registry.New(registry.Options{
		URLs: s.URL, Username: s.Username, Password: s.Password, Token: s.Token, TLS: secure, Timeout: s.Timeout,
		PasswordFile: s.PasswordFile, TokenFile: s.TokenFile, TLSFiles: files,
	})
}

func (s *SchemaRegistry) validate(check checker) {
	const at = "schema_registry."
	hasTLS := s.TLS != SchemaRegistryTLS{}
	check(len(s.URL) > 0 || s.Username == "" && s.Token == "" && !hasTLS, at+"url", "is missing, expected the URL of the registry")
	check(!hasTLS || !slices.ContainsFunc(s.URL, func(u string) bool { return strings.HasPrefix(u, "http://") }), at+"url",
		"begins with http://, expected https:// because schema_registry.tls is given")
	s.validateURLs(check)
	check(s.Username != "" || s.Password == "", at+"username", "is missing, expected the user of "+at+"password")
	check(s.Password != "" || s.Username == "", at+"password", "is missing, "+at+"username needs it, or password_file")
	check(s.Token == "" || s.Username == "", at+"token", "conflicts with "+at+"username, expected one of them")
	badToken := checkBearerToken(s.Token)
	check(badToken == nil, at+"token", "%v", badToken)
	check(s.TLS.Cert != "" || s.TLS.Key == "", at+"tls.cert", "is missing, expected the certificate of "+at+"tls.key")
	check(s.TLS.Key != "" || s.TLS.Cert == "", at+"tls.key", "is missing, expected the key of "+at+"tls.cert")
	TLS{CA: s.TLS.CA, Cert: s.TLS.Cert, Key: s.TLS.Key}.validateFiles(at+"tls", check)
}

// validateURLs hides all URLs if one is invalid. An invalid configuration is shown too, and a comma
// in a password splits a URL into several.
func (s *SchemaRegistry) validateURLs(check checker) {
	for _, u := range slices.Backward(s.URL) {
		if err := registry.CheckURL(u); err != nil {
			check(false, "schema_registry.url", "%v", err)
			s.URL = []string{redacted}
			return
		}
	}
}
