package cloud

import (
	"encoding/base64"
	"errors"
	"net/url"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/remote/secret"
)

// Location is a directory in a bucket, with the means to reach it.
type Location struct {
	// URL is an address that Parse accepts.
	URL string
	Access
}

// Access says how the storage of each provider is reached. Package config describes the fields as
// checkpoint.gcs and checkpoint.azure.
type Access struct {
	Google GoogleAccess
	Azure  AzureAccess
}

// Connection holds the settings that both providers have.
type Connection struct {
	// Endpoint replaces the provider's URL, unless it is empty.
	Endpoint string
	// CA is a PEM file with the certificate authorities to trust, or "" for those of the system.
	CA string
	// Silence is the idle timeout of a request.
	Silence time.Duration
	// UploadRate limits the bytes per second of all uploads together. 0 means no limit.
	UploadRate int64
	// Network is nil except in tests.
	Network tcp.Network
}

// IsPlain reports whether requests travel without TLS. A client then uses only a login that the
// configuration gives, and never the identity of its pod or machine.
func (c Connection) IsPlain() bool { return strings.HasPrefix(strings.ToLower(c.Endpoint), "http://") }

// GoogleAccess says how Google Cloud Storage is reached.
type GoogleAccess struct {
	Connection
	// CredentialsFile is a JSON file with a key or a federated identity, or "".
	CredentialsFile string
	// Token is an access token that a catalog has vended. It replaces any other login.
	Token secret.Password
}

// AzureAccess says how Azure's storage is reached. At most one of the three secrets is set.
type AzureAccess struct {
	Connection
	AccountKey, SASToken, ClientSecret secret.Password
	TenantID, ClientID                 string
	// AuthorityHost is the URL of Microsoft Entra ID, or "" for the default.
	AuthorityHost string
	// KeepsDots is true if a dot at the end of a directory's name is sent as it is, and not escaped.
	KeepsDots bool
}

// bare removes what an editor or Azure's command line puts around a key or a token. The latter prints
// them as JSON strings.
func bare(text string) string { return strings.Trim(text, "\ufeff\" \t\r\n") }

// ParseAccountKey returns the bytes of the key of an Azure storage account.
func ParseAccountKey(text string) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(bare(text))
	if err != nil || len(key) == 0 {
		return nil, errors.New("is not in base64, expected the key alone, and not a connection string")
	}
	return key, nil
}

// ParseSAS returns the parameters of a shared access signature, which may begin with a question mark.
func ParseSAS(text string) (url.Values, error) {
	parameters, err := url.ParseQuery(strings.TrimPrefix(bare(text), "?"))
	if err != nil || parameters.Get("sig") == "" || parameters.Get("sv") == "" || strings.Contains(text, "://") {
		return nil, errors.New("is no SAS token, expected the query of a URL, with the parameters sv and sig")
	}
	return parameters, nil
}
