package storage

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/remote/store/cloud"
	"github.com/weirstream/weir/internal/remote/store/cloudstore"
	"github.com/weirstream/weir/internal/remote/store/s3store"
)

// The login to a bucket and its encryption come from one source. That is the catalog, with its
// options and what it has sent for the table, as soon as it has a login or names another server.
// Otherwise it is the job. The job also tells the way to a server, unless the catalog does.

const (
	// minSilence is the least time for a server to respond.
	minSilence = time.Minute
	// vendedHint is the advice if a token from the catalog is refused.
	vendedHint = "check the catalog's own access to the table's location"
)

// catalogSettings are the options of a catalog for S3.
var catalogSettings = &s3store.Settings{
	Endpoint: "the catalog's " + iceberg.S3Endpoint, Region: "the catalog's " + iceberg.S3Region,
	Encryption: "the catalog's " + iceberg.S3SSEType, KMSKey: "the catalog's " + iceberg.S3SSEKey,
	AccessKey: "the catalog's " + iceberg.S3KeyID, SecretKey: "the catalog's " + iceberg.S3Secret,
	Login: "the catalog's options " + iceberg.S3KeyID + " and " + iceberg.S3Secret,
}

// connect returns the bucket that a URL begins with. It makes no request.
func (a Access) connect(scheme, authority string, settings map[string]string) (bucket, error) {
	switch url := strings.ToLower(scheme) + "://" + authority; {
	case isS3(scheme):
		return a.connectS3(authority, settings)
	case cloud.ProviderOf(url) == cloud.Google:
		return a.connectGoogle(url, settings)
	case cloud.ProviderOf(url) == cloud.Azure:
		return a.connectAzure(url, settings)
	}
	return nil, errors.New("no such store is known to Weir; use a warehouse at s3://, gs://, abfss:// or file://")
}

func isS3(scheme string) bool {
	return slices.Contains([]string{"s3", "s3a", "s3n"}, strings.ToLower(scheme))
}

// connectGoogle follows the catalog to another server only with the catalog's token.
func (a Access) connectGoogle(url string, settings map[string]string) (bucket, error) {
	l, hint := cloud.Location{URL: url, Access: a.Cloud}, ""
	if token := settings["gcs.oauth2.token"]; token != "" {
		l.Google = cloud.GoogleAccess{Connection: l.Google.Connection, Token: secret.Password{Literal: token}}
		l.Google.Endpoint, hint = cmp.Or(settings["gcs.service.host"], l.Google.Endpoint), vendedHint
	}
	return cloudstore.ConnectBucket(l, hint)
}

func (a Access) connectAzure(url string, settings map[string]string) (bucket, error) {
	l, hint := cloud.Location{URL: url, Access: a.Cloud}, ""
	_, host, _ := strings.Cut(url, "@")
	account, _, _ := strings.Cut(host, ".")
	const sas = "adls.sas-token"
	if token := cmp.Or(settings[sas+"."+host], settings[sas+"."+account], settings[sas]); token != "" {
		l.Azure = cloud.AzureAccess{Connection: l.Azure.Connection, SASToken: secret.Password{Literal: token}}
		hint = vendedHint
	}
	l.Azure.KeepsDots = true // other programs choose some of the names
	b, err := cloudstore.ConnectBucket(l, hint)
	return azureBucket{b}, err
}

func (a Access) connectS3(name string, settings map[string]string) (bucket, error) {
	if err := checkEncryptionType(settings); err != nil {
		return nil, err
	}
	o, names := a.s3Options(name, settings)
	session := ""
	if settings[iceberg.S3KeyID] != "" {
		session = settings[iceberg.S3Session]
	}
	b, err := s3store.ConnectBucket(o, session, "the table's location", names)
	if s3store.IsTableBucket(name) {
		return tableBucket{b}, err
	}
	return b, err
}

// s3Options also returns the names of the settings that the options come from.
func (a Access) s3Options(bucket string, settings map[string]string) (s3store.S3Options, *s3store.Settings) {
	o, names := a.S3, s3store.JobSettings
	endpoint := a.otherServer(settings)
	if endpoint != "" {
		o = s3store.S3Options{Endpoint: endpoint, CA: o.CA, Silence: o.Silence, UploadRate: o.UploadRate, Network: o.Network}
		names = catalogSettings
	}
	if id := settings[iceberg.S3KeyID]; id != "" {
		o.Credentials, names = s3store.S3Credentials{AccessKey: id, SecretKey: settings[iceberg.S3Secret]}, catalogSettings
	}
	if names == catalogSettings || settings[iceberg.S3SSEType] != "" || s3store.IsTableBucket(bucket) {
		o.Encryption, o.KMSKey = encryptionIn(settings)
	}

	// A bucket of S3 Tables does not tell its region, which is that of its catalog.
	if s3store.IsTableBucket(bucket) {
		o.Region = cmp.Or(settings[iceberg.SigningRegion], o.Region)
	}
	o.Region = cmp.Or(settings[iceberg.S3Region], settings[iceberg.Region], o.Region)
	o.Bucket, o.Prefix, o.Silence = bucket, "", max(o.Silence, minSilence)
	if strings.EqualFold(settings[iceberg.S3PathStyle], "true") {
		o.Addressing = s3store.AddressPath
	}
	return o, names
}

// otherServer returns the catalog's S3 endpoint, or "" if it names none or the job's.
func (a Access) otherServer(settings map[string]string) string {
	endpoint := strings.TrimSuffix(settings[iceberg.S3Endpoint], "/")
	if endpoint == strings.TrimSuffix(a.S3.Endpoint, "/") {
		return ""
	}
	return endpoint
}

// tableBucket holds a table of Amazon S3 Tables. That service removes unused files itself.
type tableBucket struct{ bucket }

// ListPrefixed implements bucket. The service has no listing, so a sweep finds nothing.
func (tableBucket) ListPrefixed(context.Context, string, string, int) ([]string, error) {
	return nil, nil
}
