package s3store

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
)

const directoryBucket = "lake--use1-az4--x-s3"

// recorder is a transport that opens no connection. It describes each request, and answers it.
type recorder struct{ requests []string }

var signedBy = regexp.MustCompile(`Credential=(\w+)/\d+/([\w/-]+)/aws4_request`)

func (c *recorder) RoundTrip(r *http.Request) (*http.Response, error) {
	signature := signedBy.FindStringSubmatch(r.Header.Get("Authorization"))
	c.requests = append(c.requests,
		strings.TrimSpace(fmt.Sprintln(r.Method, r.URL.Host, signature[1], signature[2], r.Header.Get(sessionHeader))))

	w := httptest.NewRecorder()
	switch {
	case r.URL.Query().Has("session"):
		fmt.Fprintf(w, `<CreateSessionResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Credentials>
			<AccessKeyId>session</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>token</SessionToken>
			<Expiration>%s</Expiration></Credentials></CreateSessionResult>`, time.Now().Add(time.Hour).Format(time.RFC3339))
	case r.Method == http.MethodDelete:
		w.WriteHeader(http.StatusNoContent)
	default:
		fmt.Fprint(w, "<CopyObjectResult><ETag>e</ETag></CopyObjectResult>")
	}
	response := w.Result()
	return response, checkOrigin(r, response)
}

func recorded(o S3Options) (*S3, *recorder, error) {
	o.Credentials = S3Credentials{AccessKey: "own", SecretKey: "secret"}
	transport := new(recorder)
	core, err := connect(o, o.Credentials.provider(), transport)
	return &S3{core: core, options: o, role: &role{settings: JobSettings}}, transport, err
}

func TestAmazonsHosts(t *testing.T) {
	if local, _ := net.InterfaceAddrs(); needsDualStack(new(url.URL), local) {
		t.Skip("this machine has only IPv6")
	}
	const zonal = directoryBucket + ".s3express-use1-az4.us-east-1.amazonaws.com"
	for _, c := range []struct{ endpoint, region, bucket, want string }{
		{endpoint: amazon, region: "eu-west-1", want: "lake.s3.eu-west-1.amazonaws.com"},
		{endpoint: "https://s3.eu-west-1.amazonaws.com", want: "lake.s3.eu-west-1.amazonaws.com"},
		{endpoint: "https://s3.dualstack.eu-west-1.amazonaws.com", want: "lake.s3.dualstack.eu-west-1.amazonaws.com"},
		{endpoint: "https://s3-fips.us-east-2.amazonaws.com", want: "lake.s3-fips.us-east-2.amazonaws.com"},
		{endpoint: amazon, region: "us-east-1", bucket: directoryBucket, want: zonal},
		{endpoint: "https://s3express-use1-az4.us-east-1.amazonaws.com", bucket: directoryBucket, want: zonal},
		{endpoint: "http://127.0.0.1:1", region: "here", bucket: directoryBucket, want: "127.0.0.1:1"},
	} {
		s, transport, err := recorded(S3Options{Endpoint: c.endpoint, Region: c.region, Bucket: cmp.Or(c.bucket, "lake")})
		if err == nil {
			err = s.core.RemoveObject(t.Context(), s.options.Bucket, "file", minio.RemoveObjectOptions{})
		}
		elsewhere := func(request string) bool { return strings.Fields(request)[1] != c.want }
		if err != nil || slices.ContainsFunc(transport.requests, elsewhere) {
			t.Errorf("%+v: got %q, %v", c, transport.requests, err)
		}
	}

	if _, _, err := recorded(S3Options{Endpoint: amazon, Bucket: directoryBucket}); !errors.Is(err, errNoRegion) {
		t.Errorf("a directory bucket without a region: %v", err)
	}
}

func TestOnlyAMachineWithoutIPv4NeedsDualStack(t *testing.T) {
	for addresses, want := range map[string]bool{
		"": false, "127.0.0.1 ::1 fe80::1": false, "192.0.2.1 2001:db8::1": false, "127.0.0.1 2001:db8::1": true,
	} {
		var local []net.Addr
		for address := range strings.FieldsSeq(addresses) {
			local = append(local, &net.IPNet{IP: net.ParseIP(address)})
		}
		if got := needsDualStack(new(url.URL), local); got != want {
			t.Errorf("%q: got %t", addresses, got)
		}
	}
}

func TestACopyInADirectoryBucketUsesNoSession(t *testing.T) {
	s, transport, err := recorded(S3Options{
		Endpoint: "https://s3express-use1-az4.dualstack.us-east-1.amazonaws.com", Bucket: directoryBucket,
	})
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(s.copyOnce(t.Context(), "from", "to"),
		s.core.RemoveObject(t.Context(), directoryBucket, "from", minio.RemoveObjectOptions{}))

	const host = directoryBucket + ".s3express-use1-az4.dualstack.us-east-1.amazonaws.com"
	want := []string{
		"GET " + host + " own us-east-1/s3express",
		"PUT " + host + " own us-east-1/s3express",
		"DELETE " + host + " session us-east-1/s3express token",
	}
	if err != nil || !slices.Equal(transport.requests, want) {
		t.Errorf("got %q, %v, want %q", transport.requests, err, want)
	}
}

func TestADirectoryBucketInAnUnknownRegionIsRefused(t *testing.T) {
	s, transport, err := recorded(S3Options{Endpoint: amazon, Region: "us-west-9", Bucket: "lake--usw9-az1--x-s3"})
	if err != nil {
		t.Fatal(err)
	}
	err = s.core.RemoveObject(t.Context(), s.options.Bucket, "file", minio.RemoveObjectOptions{})
	if hint := s.refusedConnection(err); !strings.Contains(hint, "checkpoint.s3.region") || len(transport.requests) > 0 {
		t.Errorf("got %v with the fix %q, after %q", err, hint, transport.requests)
	}
}
