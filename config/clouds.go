package config

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/remote/store/cloud"
)

// gcsSection says how the buckets with a URL gs:// are reached.
type gcsSection struct {
	CredentialsFile string        `key:"credentials_file" doc:"JSON file with the key of a service account, or with a federated identity. Without it: the variable GOOGLE_APPLICATION_CREDENTIALS, then the login of gcloud, then the service account of the pod or machine."`
	Endpoint        string        `key:"endpoint" doc:"URL of the service; the default is https://storage.googleapis.com. With http://, only credentials_file logs in, and requests are anonymous without it."`
	CA              string        `key:"ca" doc:"PEM file with the certificate authorities of the service and of its token endpoint; the system's if empty."`
	RequestTimeout  time.Duration `key:"request_timeout" default:"10s" min:"100ms" max:"10m" doc:"Time without data in either direction after which a request is retried."`
	UploadRate      Size          `key:"upload_rate" default:"0" min:"0" doc:"Maximum bytes per second that this instance uploads; 0 means no limit."`
}

// azureSection says how the containers with a URL abfss:// or wasbs:// are reached.
type azureSection struct {
	AccountKey     string        `key:"account_key" secret:"true" doc:"Access key of the storage account. Without it, sas_token and client_secret: the variable AZURE_CLIENT_SECRET, then the workload identity of the pod, then the managed identity."`
	SASToken       string        `key:"sas_token" secret:"true" doc:"Shared access signature for the container or the account, as the query of a URL."`
	ClientSecret   string        `key:"client_secret" secret:"true" doc:"Secret of the service principal client_id."`
	TenantID       string        `key:"tenant_id" doc:"Tenant of the service principal or the workload identity; if empty, AZURE_TENANT_ID."`
	ClientID       string        `key:"client_id" doc:"Client ID of the service principal, the workload identity or a user-assigned managed identity; if empty, AZURE_CLIENT_ID."`
	AuthorityHost  string        `key:"authority_host" doc:"URL of Microsoft Entra ID; if empty, AZURE_AUTHORITY_HOST or else https://login.microsoftonline.com."`
	Endpoint       string        `key:"endpoint" doc:"URL of the account's Blob service, such as http://127.0.0.1:10000/ACCOUNT for an emulator; the default follows from the URL of the container."`
	CA             string        `key:"ca" doc:"PEM file with the certificate authorities of the service and of its token endpoint; the system's if empty."`
	RequestTimeout time.Duration `key:"request_timeout" default:"10s" min:"100ms" max:"10m" doc:"Time without data in either direction after which a request is retried."`
	UploadRate     Size          `key:"upload_rate" default:"0" min:"0" doc:"Maximum bytes per second that this instance uploads; 0 means no limit."`

	// These read the files of the three secrets. Each is nil if its setting is absent.
	AccountKeyFile, SASTokenFile, ClientSecretFile *secret.Text
}

// validateClouds checks checkpoint.gcs and checkpoint.azure, each only if a location uses it.
func (c *Config) validateClouds(check checker) {
	locations := []string{c.Checkpoint.Store, c.Savepoints.Store}
	for _, s := range c.Spec.Sinks {
		locations = append(locations, s.Section("files").Get("path").Text)
	}
	var usesGoogle bool
	var azureAccounts []string
	for _, location := range locations {
		if cloud.ProviderOf(location) == "" {
			continue
		}
		address, _ := cloud.Parse(location) // validateLocation reports the error
		usesGoogle = usesGoogle || address.Provider == cloud.Google
		if address.Provider == cloud.Azure && !slices.Contains(azureAccounts, address.Account) {
			azureAccounts = append(azureAccounts, address.Account)
		}
	}

	if usesGoogle {
		c.Checkpoint.GCS.validate(check)
	}
	if len(azureAccounts) > 0 {
		c.Checkpoint.Azure.validate(check, azureAccounts)
	}
}

func (s *gcsSection) validate(check checker) {
	check(s.Endpoint == "" || isServer(s.Endpoint), "checkpoint.gcs.endpoint",
		"is no address of a server, expected https://HOST or http://HOST:PORT")
	const longestPath = 512
	isKey := strings.HasPrefix(s.CredentialsFile, "{") || len(s.CredentialsFile) > longestPath // JSON, or that in base64
	check(!isKey, "checkpoint.gcs.credentials_file", "looks like a key, expected the path of a file with that content")
	TLS{CA: s.CA}.validateFiles("checkpoint.gcs", nil, check)
}

// validate checks the section for a job that uses the given storage accounts.
func (s *azureSection) validate(check checker, accounts []string) {
	const at = "checkpoint.azure."
	check(s.Endpoint == "" || isBlobService(s.Endpoint), at+"endpoint",
		"is no address of a Blob service, expected https://HOST or http://HOST:PORT/ACCOUNT, without a login or a query")
	check(s.AuthorityHost == "" || isServer(s.AuthorityHost) && strings.HasPrefix(s.AuthorityHost, "https://"),
		at+"authority_host", "is no address of a server, expected https://HOST")
	TLS{CA: s.CA}.validateFiles("checkpoint.azure", nil, check)
	requireContent(check, at+"account_key", s.AccountKey, s.AccountKeyFile)
	requireContent(check, at+"sas_token", s.SASToken, s.SASTokenFile)
	requireContent(check, at+"client_secret", s.ClientSecret, s.ClientSecretFile)
	if s.AccountKey != "" {
		err := checkAccountKey(s.AccountKey)
		check(err == nil, at+"account_key", "%v", err)
		check(s.SASToken+s.ClientSecret == "", at+"account_key",
			"is given beside sas_token or client_secret, expected one of them")
	}
	if s.SASToken != "" {
		err := checkSAS(s.SASToken)
		check(err == nil, at+"sas_token", "%v", err)
		check(s.ClientSecret == "", at+"sas_token", "is given beside client_secret, expected one of them")
	}

	const several = "is for one storage account, but the job uses %s; expected containers of one account, " +
		"or an identity that has a role in each"
	for _, key := range [][2]string{{"endpoint", s.Endpoint}, {"account_key", s.AccountKey}, {"sas_token", s.SASToken}} {
		check(key[1] == "" || len(accounts) == 1, at+key[0], several, strings.Join(accounts, " and "))
	}
}

// isBlobService is like isServer, but allows a path, which emulators need for the account.
func isBlobService(text string) bool {
	u, err := url.Parse(text)
	return err == nil && isServer(u.Scheme+"://"+u.Host) && !strings.ContainsAny(text, "@?#")
}

func checkAccountKey(text string) error {
	_, err := cloud.ParseAccountKey(text)
	return err
}

func checkSAS(text string) error {
	_, err := cloud.ParseSAS(text)
	return err
}
