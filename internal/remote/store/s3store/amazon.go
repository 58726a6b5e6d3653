package s3store

import (
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	signing "github.com/minio/minio-go/v7/pkg/signer"
)

// At Amazon, the client derives the host of each request from the region and the bucket. This file
// corrects its choices.

// amazon is the default endpoint.
const amazon = "https://s3.amazonaws.com"

// needsDualStack reports whether to use Amazon's hosts that also have IPv6 addresses. They are not
// the default, because the private DNS of a VPC endpoint may lack them. local has the addresses of
// this machine.
func needsDualStack(endpoint *url.URL, local []net.Addr) bool {
	var hasIPv4, hasIPv6 bool
	for _, address := range local {
		if n, ok := address.(*net.IPNet); ok && !n.IP.IsLoopback() {
			hasIPv4 = hasIPv4 || n.IP.To4() != nil
			hasIPv6 = hasIPv6 || n.IP.To4() == nil && n.IP.IsGlobalUnicast()
		}
	}
	return strings.Contains(endpoint.Hostname(), "dualstack.") || hasIPv6 && !hasIPv4
}

// isDirectoryBucket reports whether name is that of a directory bucket (S3 Express One Zone).
func isDirectoryBucket(name string) bool { return s3utils.IsS3ExpressBucket(name) }

// IsTableBucket reports whether name is that of a table in Amazon S3 Tables. Such a bucket lists and
// deletes nothing, chooses its encryption itself, and stores no metadata with an object.
func IsTableBucket(name string) bool { return strings.HasSuffix(name, "--table-s3") }

var errNoRegion = errors.New("checkpoint.s3.region is missing, and a directory bucket cannot be asked for its region")

// directoryHost returns the only endpoint from which the client derives the zonal host of a
// directory bucket. With any other, it would send the requests to the host of ordinary buckets.
func directoryHost(region string) string { return "s3express-control." + region + ".amazonaws.com" }

// sessionHeader has the token of a session with a directory bucket.
const sessionHeader = "X-Amz-S3session-Token"

// errUnknownRegion means that the client has no hosts of directory buckets for a region.
var errUnknownRegion = errors.New("no host is known for directory buckets in this region")

// directoryTransport is the transport to a directory bucket. The client signs each request with the
// keys of a session, but Amazon takes only the caller's own credentials for CopyObject.
type directoryTransport struct {
	next   http.RoundTripper
	own    *credentials.Credentials
	region string
}

// RoundTrip implements http.RoundTripper.
func (c directoryTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	// For a region that it does not know, the client appends nothing to the name of the bucket.
	if strings.HasSuffix(r.URL.Host, "--x-s3.") {
		return nil, errUnknownRegion // the first request is for a session, and has no body to close
	}
	if r.Header.Get(copySourceHeader) == "" {
		return c.next.RoundTrip(r)
	}
	own, err := c.own.GetWithContext(&credentials.CredContext{Client: &http.Client{Transport: c.next}})
	if err != nil {
		return nil, err // a copy has no body to close
	}

	r = r.Clone(r.Context())
	r.Header.Del(sessionHeader)
	return c.next.RoundTrip(signing.SignV4Express(*r, own.AccessKeyID, own.SecretAccessKey, own.SessionToken, c.region))
}
