package gcs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/remote/store/cloud"
	"github.com/weirstream/weir/internal/remote/store/cloudstore/rest"
)

const (
	scope        = "https://www.googleapis.com/auth/devstorage.read_write"
	fileSetting  = "checkpoint.gcs.credentials_file"
	fileVariable = "GOOGLE_APPLICATION_CREDENTIALS"
)

// login chooses the source of the tokens: a given token, the configured file, and otherwise the first
// that exists of Google's Application Default Credentials. It also returns the advice for a failed
// login.
func login(client *rest.Client, access cloud.GoogleAccess) (_ *rest.Tokens, hint string) {
	fromFile := func(setting, path string) (*rest.Tokens, string) {
		file := secret.New(secret.Source{Setting: setting, Paths: []string{path}}, parseCredentials)
		fetch := func(ctx context.Context) (*oauth2.Token, error) { return fetchWithFile(ctx, client, file) }
		return rest.NewTokens("the credentials file", fetch), "check " + setting + ", and the clock of this machine"
	}
	switch {
	case access.Token.Literal != "":
		given := func(context.Context) (*oauth2.Token, error) {
			return &oauth2.Token{AccessToken: access.Token.Literal}, nil
		}
		return rest.NewTokens("the given token", given), "renew the token"
	case access.CredentialsFile != "":
		return fromFile(fileSetting, access.CredentialsFile)
	case access.IsPlain():
		return nil, "set " + fileSetting + ", or an https endpoint"
	case os.Getenv(fileVariable) != "":
		return fromFile(fileVariable, os.Getenv(fileVariable))
	case gcloudFile() != "":
		return fromFile("the login of gcloud", gcloudFile())
	}
	fetch := func(ctx context.Context) (*oauth2.Token, error) { return fetchFromMetadata(ctx, client) }
	return rest.NewTokens("the metadata server", fetch), "give the pod or machine a service account, or set " + fileSetting
}

// gcloudFile returns the file of `gcloud auth application-default login`, or "" if there is none.
func gcloudFile() string {
	home, _ := os.UserHomeDir() // without one, the file is not found
	dir := cmp.Or(os.Getenv("CLOUDSDK_CONFIG"), filepath.Join("/", home, ".config", "gcloud"))
	path := filepath.Join(dir, "application_default_credentials.json")
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}

// fetchFromMetadata gets a token of the pod's or machine's service account.
func fetchFromMetadata(ctx context.Context, client *rest.Client) (*oauth2.Token, error) {
	host := cmp.Or(os.Getenv("GCE_METADATA_HOST"), "169.254.169.254")
	address := "http://" + host + "/computeMetadata/v1/instance/service-accounts/default/token"
	r, err := rest.NewRequest(ctx, http.MethodGet, address, nil, nil, 0)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Metadata-Flavor", "Google")
	return client.FetchToken(r)
}

// credentials is the content of a credentials file.
type credentials struct {
	Type google.CredentialsType
	text []byte
}

func parseCredentials(contents [][]byte) (credentials, error) {
	c := credentials{text: contents[0]}
	if json.Unmarshal(c.text, &c) != nil || c.Type == "" {
		return c, errors.New("it is no credentials file of Google, expected a JSON object with the field type")
	}
	return c, nil
}

// errUnusable replaces the errors of package google, which can quote a key or a response.
var errUnusable = errors.New("the file gives no token; check its type, its key and any file or URL that it names")

// fetchWithFile gets a new token with the current content of a credentials file.
func fetchWithFile(ctx context.Context, client *rest.Client, file *secret.File[credentials]) (*oauth2.Token, error) {
	c, err := file.Get()
	if err != nil {
		return nil, rest.RejectionError{Cause: err}
	}

	exchange := &exchange{ctx: ctx, client: client}
	ctx = context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Transport: exchange})
	scopes := []string{scope}
	if c.Type != google.ServiceAccount { // the exchange of a federated identity takes only this scope
		scopes = []string{"https://www.googleapis.com/auth/cloud-platform"}
	}
	var token *oauth2.Token
	source, err := google.CredentialsFromJSONWithType(ctx, c.text, c.Type, scopes...)
	if err == nil {
		token, err = source.TokenSource.Token()
	}
	switch {
	case err == nil:
		return token, nil
	case exchange.failure != nil:
		return nil, exchange.failure
	case exchange.answered: // perhaps by a proxy
		return nil, errUnusable
	}
	return nil, rest.RejectionError{Cause: errUnusable}
}

// exchange carries the requests that package google makes for one token. It gives each the context,
// which some lack, and keeps their outcome, which that package would flatten to text.
type exchange struct {
	ctx      context.Context //nolint:containedctx // that of the one call
	client   *rest.Client
	answered bool
	failure  error
}

// RoundTrip implements http.RoundTripper.
func (e *exchange) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := e.client.SendLogin(r.WithContext(e.ctx))
	e.answered, e.failure = true, err
	return response, err
}
