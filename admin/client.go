package admin

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// This file is the client side of the HTTP API, which commands such as weir status use.

// answerBytes limits the size of a response.
const answerBytes = 64 << 20

const jobPath = "/api/v1/job"

// Fetch asks the job whose server listens at address (host:port, or an http or https URL) for its
// status. ctx should have a deadline. A document of a version that this binary does not know is
// refused.
func Fetch(ctx context.Context, client *http.Client, address string) (jobstatus.Status, error) {
	return askStatus(ctx, client, http.MethodGet, address, jobPath)
}

// askStatus sends a request whose response is a Status, and checks the schema version.
func askStatus(ctx context.Context, client *http.Client, method, address, path string) (jobstatus.Status, error) {
	var s jobstatus.Status
	at, err := ask(ctx, client, method, address, path, &s)
	if err != nil {
		return jobstatus.Status{}, err
	}
	return s, known(at, s.SchemaVersion, jobstatus.SchemaVersion)
}

// FetchCluster asks the instance at address for its view of the cluster. It fails with a
// *ChangeError if the instance has no cluster.
func FetchCluster(ctx context.Context, client *http.Client, address string) (Cluster, error) {
	var c Cluster
	at, err := ask(ctx, client, http.MethodGet, address, clusterPath, &c)
	if err != nil {
		return Cluster{}, err
	}
	return c, known(at, c.SchemaVersion, ClusterSchemaVersion)
}

// RemoveInstance asks the coordinator at address to remove an instance from the cluster
// permanently. A *ChangeError means that nothing changed. After any other error the outcome is
// unknown.
func RemoveInstance(ctx context.Context, client *http.Client, address, instance string) (Removal, error) {
	var r Removal
	_, err := ask(ctx, client, http.MethodDelete, address, instancesPath+url.PathEscape(instance), &r)
	return r, err
}

// ask sends a request and decodes the JSON response into doc. The result at is the URL of the
// request, for error messages.
func ask(ctx context.Context, client *http.Client, method, address, path string, doc any) (at string, err error) {
	at = strings.TrimSuffix(Endpoint{Address: address}.URL(), "/") + path
	req, err := http.NewRequestWithContext(ctx, method, at, nil)
	if err != nil {
		return at, fmt.Errorf("address %q: %w; give it as host:port", address, err)
	}
	resp, err := client.Do(req)
	if err != nil {
		return at, requestFailure(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, answerBytes))
	if err != nil {
		return at, fmt.Errorf("%s: the response is truncated: %w", at, err)
	}
	if resp.StatusCode != http.StatusOK {
		return at, refusal(at, resp.Status, text)
	}
	if err := json.Unmarshal(text, doc); err != nil {
		return at, fmt.Errorf("%s: the answer is not a job status: %w", at, err)
	}
	return at, nil
}

// requestFailure adds the likely fix to the error of a request that got no response.
func requestFailure(err error) error {
	var untrusted *tls.CertificateVerificationError
	switch {
	case errors.As(err, &untrusted):
		return fmt.Errorf("%w; name the certificate's authority with --ca-file, or its host name with --tls-server-name", err)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%w; the instance has no http.tls: use an http:// address", err)
	}
	return fmt.Errorf("no response from the job: %w; is it running, and is this its http.listen?", err)
}

// reachable turns a listen address into one to connect to. It replaces an empty or wildcard host,
// as in :8470 or 0.0.0.0:8470, with 127.0.0.1, so that the server treats the request as local. Any
// other address is returned unchanged.
func reachable(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host != "" && !net.ParseIP(host).IsUnspecified() {
		return address
	}
	return net.JoinHostPort("127.0.0.1", port)
}

// refusal returns the error for a response other than 200. at is the URL of the request, and text
// the body of the response. The error is a *ChangeError if the body is one and has a Reason.
func refusal(at, status string, text []byte) error {
	if bytes.HasPrefix(text, []byte("Client sent an HTTP request to an HTTPS server")) { // written by net/http
		return fmt.Errorf("%s: the instance has http.tls: use an https:// address, "+
			"with --ca-file for a private authority", at)
	}
	var e ChangeError
	if err := json.Unmarshal(text, &e); err != nil || e.Text == "" {
		return fmt.Errorf("%s answered %s; is this the http.listen of a job?", at, status)
	}
	if e.Reason == "" { // a server error, not a rejection
		return fmt.Errorf("%s: %s", at, e.Text)
	}
	return &e
}

// known returns an error unless the document from the URL at has the schema version want.
func known(at string, version, want int) error {
	if version != want {
		return fmt.Errorf("%s: status of schema version %d, this binary knows %d: use the weir that runs the job",
			at, version, want)
	}
	return nil
}
