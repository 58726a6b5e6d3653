package azure

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/oauth2"

	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/remote/store/cloud"
	"github.com/weirstream/weir/internal/remote/store/cloudstore/rest"
)

// login proves the identity of the client.
type login interface {
	// Authorize completes a request that has all its other headers.
	Authorize(*http.Request) error
	// Forget drops any cached credentials of a request that the service has rejected.
	Forget(*http.Request)
}

const (
	resource          = "https://storage.azure.com/"
	federatedVariable = "AZURE_FEDERATED_TOKEN_FILE"
	otherLogins       = "set checkpoint.azure.account_key, sas_token or client_secret"
)

// chooseLogin returns the configured login, or else the identity that the environment offers. It
// also returns the advice for a failed login.
func chooseLogin(client *rest.Client, access cloud.AzureAccess) (_ login, hint string, _ error) {
	id := identity{
		client: client, tenantID: cmp.Or(access.TenantID, os.Getenv("AZURE_TENANT_ID")),
		clientID:  cmp.Or(access.ClientID, os.Getenv("AZURE_CLIENT_ID")),
		authority: cmp.Or(access.AuthorityHost, os.Getenv("AZURE_AUTHORITY_HOST"), "login.microsoftonline.com"),
	}
	switch {
	case isEmptyFile(access.AccountKey), isEmptyFile(access.SASToken), isEmptyFile(access.ClientSecret):
		return nil, "", errors.New("checkpoint.azure.account_key_file, client_secret_file or sas_token_file " +
			"names an empty file, expected the secret in it")
	case access.AccountKey.Literal != "":
		return sharedKey{client.Address.Account, access.AccountKey},
			"check checkpoint.azure.account_key, and the clock of this machine", nil
	case access.SASToken.Literal != "":
		return signature{access.SASToken}, "renew checkpoint.azure.sas_token", nil
	case access.ClientSecret.Literal != "":
		return id.withSecret(access.ClientSecret), "check checkpoint.azure.tenant_id, client_id and client_secret", nil
	case access.IsPlain():
		return nil, "", errors.New("checkpoint.azure.endpoint has no TLS, so the identity of the pod or machine " +
			"is not used; " + otherLogins)
	case os.Getenv("AZURE_CLIENT_SECRET") != "":
		return id.withSecret(secret.Password{Literal: os.Getenv("AZURE_CLIENT_SECRET")}),
			"check AZURE_TENANT_ID, AZURE_CLIENT_ID and AZURE_CLIENT_SECRET", nil
	case os.Getenv(federatedVariable) != "":
		return rest.NewTokens("the workload identity", id.fetchFederated),
			"check the federated credential of the identity, and the annotations of the service account", nil
	}
	return rest.NewTokens("the managed identity", id.fetchManaged),
		"give the pod or machine an identity, or " + otherLogins, nil
}

func isEmptyFile(p secret.Password) bool { return p.File != nil && p.Literal == "" }

func current(p secret.Password) string { return p.File.Or(p.Literal) }

// signature is a shared access signature (SAS).
type signature struct{ token secret.Password }

// Authorize implements login.
func (s signature) Authorize(r *http.Request) error {
	parameters, err := cloud.ParseSAS(current(s.token))
	if err != nil {
		return fmt.Errorf("checkpoint.azure.sas_token %w", err)
	}
	r.URL.RawQuery = strings.TrimPrefix(r.URL.RawQuery+"&"+parameters.Encode(), "&")
	return nil
}

// Forget implements login.
func (signature) Forget(*http.Request) {}

// sharedKey signs each request with the key of the account.
type sharedKey struct {
	account string
	key     secret.Password
}

// Authorize implements login.
func (k sharedKey) Authorize(r *http.Request) error {
	key, err := cloud.ParseAccountKey(current(k.key))
	if err != nil {
		return fmt.Errorf("checkpoint.azure.account_key %w", err)
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(k.stringToSign(r)))
	r.Header.Set("Authorization", "SharedKey "+k.account+":"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return nil
}

// Forget implements login.
func (sharedKey) Forget(*http.Request) {}

// stringToSign returns the canonical form of a request. No header or parameter of this package has
// several values, and its headers sort in the same way by bytes as by Azure's collation.
func (k sharedKey) stringToSign(r *http.Request) string {
	length := ""
	if r.ContentLength > 0 {
		length = strconv.FormatInt(r.ContentLength, 10)
	}
	get := r.Header.Get
	lines := []string{
		r.Method, get("Content-Encoding"), get("Content-Language"), length, get("Content-MD5"), get("Content-Type"),
		get("Date"), get("If-Modified-Since"), get("If-Match"), get("If-None-Match"), get("If-Unmodified-Since"),
		get("Range"),
	}
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		if strings.HasPrefix(name, "X-Ms-") {
			lines = append(lines, strings.ToLower(name)+":"+get(name))
		}
	}

	lines = append(lines, "/"+k.account+r.URL.EscapedPath())
	query := r.URL.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		lines = append(lines, name+":"+query.Get(name))
	}
	return strings.Join(lines, "\n")
}

// identity is an application or a managed identity in Microsoft Entra ID.
type identity struct {
	client                        *rest.Client
	authority, tenantID, clientID string
}

func (id identity) withSecret(clientSecret secret.Password) *rest.Tokens {
	return rest.NewTokens("the service principal", func(ctx context.Context) (*oauth2.Token, error) {
		return id.fetchFromEntra(ctx, url.Values{"client_secret": {current(clientSecret)}})
	})
}

// fetchFederated exchanges the pod's token, which Kubernetes renews in its file.
func (id identity) fetchFederated(ctx context.Context) (*oauth2.Token, error) {
	assertion, err := secret.Read(os.Getenv(federatedVariable))
	if err != nil {
		return nil, rest.RejectionError{Cause: fmt.Errorf("%s: %w", federatedVariable, err)}
	}
	return id.fetchFromEntra(ctx, url.Values{
		"client_assertion":      {secret.Trim(assertion)},
		"client_assertion_type": {"urn:ietf:params:oauth:client-assertion-type:jwt-bearer"},
	})
}

// fetchFromEntra uses the client credentials grant. form has the proof of the identity.
func (id identity) fetchFromEntra(ctx context.Context, form url.Values) (*oauth2.Token, error) {
	if id.tenantID == "" || id.clientID == "" {
		return nil, rest.RejectionError{Cause: errors.New("checkpoint.azure.tenant_id or client_id is missing")}
	}
	form.Set("grant_type", "client_credentials")
	form.Set("client_id", id.clientID)
	form.Set("scope", resource+".default")
	body := form.Encode()

	authority := "https://" + strings.TrimSuffix(strings.TrimPrefix(id.authority, "https://"), "/")
	address := authority + "/" + url.PathEscape(id.tenantID) + "/oauth2/v2.0/token"
	r, err := rest.NewRequest(ctx, http.MethodPost, address, nil, strings.NewReader(body), int64(len(body)))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return id.client.FetchToken(r)
}

// fetchManaged asks the identity endpoint of Container Apps and App Service, or else the metadata
// service of a virtual machine.
func (id identity) fetchManaged(ctx context.Context) (*oauth2.Token, error) {
	host := cmp.Or(os.Getenv("AZURE_POD_IDENTITY_AUTHORITY_HOST"), "http://169.254.169.254")
	address := strings.TrimSuffix(host, "/") + "/metadata/identity/oauth2/token"
	query := url.Values{"resource": {resource}, "api-version": {"2018-02-01"}}
	header := http.Header{"Metadata": {"true"}}
	if endpoint, proof := os.Getenv("IDENTITY_ENDPOINT"), os.Getenv("IDENTITY_HEADER"); endpoint != "" && proof != "" {
		address, header = endpoint, http.Header{"X-Identity-Header": {proof}}
		query.Set("api-version", "2019-08-01")
	}
	if id.clientID != "" {
		query.Set("client_id", id.clientID)
	}

	r, err := rest.NewRequest(ctx, http.MethodGet, address, query, nil, 0)
	if err != nil {
		return nil, err
	}
	r.Header = header
	return id.client.FetchToken(r)
}
