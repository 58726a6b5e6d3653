// Package azure is a client of Azure's Blob service. Its fence is the header If-None-Match: *.
//
// The Blob service also serves accounts with a hierarchical namespace (Data Lake Storage), so
// abfss:// and wasbs:// differ only in their spelling. In such an account, a write creates the
// parent directories, a listing includes them, and they stay when their files are deleted.
//
// A success counts only if it has the service's request ID, and an error only if it has the
// service's error code. Only the code BlobNotFound proves that an object is absent.
package azure

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/remote/store/cloud"
	"github.com/weirstream/weir/internal/remote/store/cloudstore/rest"
	"github.com/weirstream/weir/internal/remote/store/contract"
)

const (
	apiVersion   = "2021-08-06"
	digestHeader = "X-Ms-Meta-" + rest.DigestKey
)

// Service implements rest.Service.
type Service struct {
	client *rest.Client
	// container is the URL of the container.
	container string
	login     login
	// dot stands for a dot at the end of a name or a directory, in the name of a blob.
	dot string
}

// New returns the service for the container of client. It makes no request.
func New(client *rest.Client, access cloud.AzureAccess) (*Service, error) {
	endpoint := strings.TrimSuffix(cmp.Or(access.Endpoint, "https://"+client.Address.Host), "/")
	s := &Service{client: client, container: endpoint + "/" + client.Address.Bucket, dot: EscapedDot}
	if access.KeepsDots {
		s.dot = "."
	}
	var err error
	s.login, client.LoginHint, err = chooseLogin(client, access)
	client.Classify = classify
	return s, err
}

func classify(e *rest.StatusError) rest.Problem {
	switch {
	case e.Code == "ContainerNotFound":
		return rest.NoBucket
	case e.Code == "Md5Mismatch":
		return rest.Damaged
	case e.Status == http.StatusUnauthorized, e.Code == "AuthenticationFailed":
		return rest.BadLogin
	case e.Status == http.StatusForbidden, strings.HasPrefix(e.Code, "BlobImmutable"):
		return rest.Denied
	}
	return rest.Unknown
}

// hasCode reports whether err is a response of the service with that error code.
func hasCode(err error, code string) bool {
	var response *rest.StatusError
	return errors.As(err, &response) && response.Code == code
}

// EscapedDot replaces a dot at the end of a name or a directory, which Azure drops or refuses.
// Readers of Hive-style directories decode it. No key ends an element with it.
const EscapedDot = "%2E"

func (s *Service) blobName(key string) string { return ReplaceEnds(key, ".", s.dot) }
func (s *Service) keyOf(name string) string   { return ReplaceEnds(name, s.dot, ".") }

// ReplaceEnds replaces the text end wherever it ends an element of path.
func ReplaceEnds(path, end, with string) string {
	return strings.TrimSuffix(strings.ReplaceAll(path+"/", end+"/", with+"/"), "/")
}

// request is a request for a blob, or for the container if key is empty. Its body has size bytes.
type request struct {
	method, key string
	query       url.Values
	header      http.Header
	body        io.Reader
	size        int64
}

// send makes one request. It returns an error unless the service itself reports a success.
func (s *Service) send(ctx context.Context, q request) (*http.Response, error) {
	address := s.container
	if q.key != "" {
		address += "/" + strings.ReplaceAll(url.PathEscape(s.blobName(q.key)), "%2F", "/")
	}
	r, err := rest.NewRequest(ctx, q.method, address, q.query, q.body, q.size)
	if err != nil {
		return nil, err
	}
	maps.Copy(r.Header, q.header)
	r.Header.Set("X-Ms-Version", apiVersion)
	r.Header.Set("X-Ms-Date", time.Now().UTC().Format(http.TimeFormat))
	if err := s.login.Authorize(r); err != nil {
		return nil, err
	}

	response, err := s.client.Send(r)
	if err != nil {
		return nil, err
	}
	if response.StatusCode < http.StatusMultipleChoices && response.Header.Get("X-Ms-Request-Id") != "" {
		return response, nil
	}
	_, _ = rest.ReadDocument(response) // frees the connection; the headers say all
	failure := &rest.StatusError{Status: response.StatusCode, Code: rest.Code(response.Header.Get("X-Ms-Error-Code"))}
	if failure.Code == "" {
		return nil, rest.ForeignError{Status: failure.Status}
	}
	if classify(failure) == rest.BadLogin {
		s.login.Forget(r)
	}
	return nil, failure
}

// call makes one request whose response has no body, and returns its headers.
func (s *Service) call(ctx context.Context, q request) (http.Header, error) {
	response, err := s.send(ctx, q)
	if err != nil {
		return nil, err
	}
	return response.Header, response.Body.Close()
}

// absence turns the error of a request that needs the blob key into ErrNotFound, if it says so.
func absence(key string, err error) error {
	if hasCode(err, "BlobNotFound") {
		return fmt.Errorf("%s: %w", key, contract.ErrNotFound)
	}
	return err
}

// Stat implements rest.Service.
func (s *Service) Stat(ctx context.Context, key string) (info rest.Info, err error) {
	err = s.client.Repeat(ctx, "look at", key, func() error {
		header, err := s.call(ctx, request{method: http.MethodHead, key: key})
		if err != nil {
			return absence(key, err)
		}
		info.Digest = header.Get(digestHeader)
		if info.Size, err = strconv.ParseInt(header.Get("Content-Length"), 10, 64); err != nil {
			return errNoSize
		}
		return nil
	})
	return info, err
}

var errNoSize = errors.New("the response does not state the size of the object")

// Read implements rest.Service.
func (s *Service) Read(ctx context.Context, key string, part rest.Range, use func(rest.Body) error) error {
	return s.client.Repeat(ctx, "read", key, func() error { return s.read(ctx, key, part, use) })
}

func (s *Service) read(ctx context.Context, key string, part rest.Range, use func(rest.Body) error) error {
	q := request{method: http.MethodGet, key: key, header: part.Header()}
	response, err := s.send(ctx, q) //nolint:bodyclose // Deliver or use closes it
	if err != nil {
		return absence(key, err)
	}
	return part.Deliver(response, response.Header.Get("ETag"), use)
}

// listing is the response to List Blobs.
type listing struct {
	XMLName xml.Name `xml:"EnumerationResults"`
	Blobs   []struct {
		Name string
		// Type is "file" or "directory" in a hierarchical namespace, and otherwise empty.
		Type string `xml:"Properties>ResourceType"`
		// IsMarker is "true" for the empty blobs that Hadoop writes in place of directories.
		IsMarker string `xml:"Metadata>hdi_isfolder"`
	} `xml:"Blobs>Blob"`
	NextMarker string
}

// List implements rest.Service.
func (s *Service) List(ctx context.Context, prefix, next string, limit int) (page rest.Page, err error) {
	query := url.Values{
		"restype": {"container"}, "comp": {"list"}, "include": {"metadata"},
		"prefix": {s.blobName(prefix)}, "maxresults": {strconv.Itoa(limit)},
	}
	if next != "" {
		query.Set("marker", next)
	}
	err = s.client.Repeat(ctx, "list", prefix, func() error {
		response, err := s.send(ctx, request{method: http.MethodGet, query: query}) //nolint:bodyclose // see next call
		if err != nil {
			return err
		}
		text, err := rest.ReadDocument(response)
		if err != nil {
			return err
		}
		var l listing
		if xml.Unmarshal(text, &l) != nil || next != "" && l.NextMarker == next {
			return rest.ForeignError{Status: response.StatusCode}
		}
		page = s.pageOf(&l)
		return nil
	})
	return page, err
}

func (s *Service) pageOf(l *listing) rest.Page {
	page := rest.Page{Next: l.NextMarker}
	for _, blob := range l.Blobs {
		if blob.Type == "directory" {
			page.Directories = append(page.Directories, s.keyOf(blob.Name))
		} else if blob.IsMarker != "true" {
			page.Keys = append(page.Keys, s.keyOf(blob.Name))
		}
	}
	return page
}

// Delete implements rest.Service.
func (s *Service) Delete(ctx context.Context, key string) error {
	return s.client.Repeat(ctx, "remove", key, func() error {
		_, err := s.call(ctx, request{method: http.MethodDelete, key: key})
		if hasCode(err, "DirectoryIsNotEmpty") || hasCode(err, "DirectoryNotEmpty") {
			return rest.ErrNotEmpty
		}
		return absence(key, err)
	})
}
