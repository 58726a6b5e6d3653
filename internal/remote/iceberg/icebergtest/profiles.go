package icebergtest

import (
	"maps"
	"net/http"
	"slices"
	"strings"
)

// The access keys of a Profile's bucket.
const (
	// VendedKey is the key that a catalog hands out.
	VendedKey = "vended"
	// OwnKey is the job's.
	OwnKey = "own"
)

// Profiles returns imitations of the common catalogs. Each has the habits that its maker's source or
// documents state, as far as they concern a writer. None was compared with a running catalog.
// endpoint is the URL of the S3 server.
func Profiles(endpoint string) []Profile {
	server := map[string]string{"s3.endpoint": endpoint, "s3.path-style-access": "true", "client.region": "eu-west-1"}
	return []Profile{glue(), s3Tables(), polaris(server, true), polaris(server, false), nessie(server), lakekeeper(server)}
}

// signed returns the options for a service of AWS.
func signed(service, warehouse string) map[string]string {
	return map[string]string{
		"warehouse": warehouse, "rest.sigv4-enabled": "true", "rest.signing-name": service,
		"rest.signing-region": "eu-west-1", "rest.access-key-id": OwnKey, "rest.secret-access-key": "secret",
	}
}

func isSignedFor(r *Request, service string) bool {
	return strings.Contains(r.Header.Get("Authorization"), "/eu-west-1/"+service+"/aws4_request")
}

// glue follows the page on the Iceberg REST endpoint in the guide of AWS Glue, and the refusal that
// duckdb/duckdb-iceberg#1128 quotes.
func glue() Profile {
	const database = "s3://weir/shop.db"
	return Profile{
		Name: "Glue", Options: signed("glue", "123456789012"), Prefix: "catalogs/123456789012", Bucket: "weir",
		NamespaceLocation: database + "/", Location: database + "/orders", Key: OwnKey,
		refuse: func(r *Request) (int, string) {
			switch {
			case !isSignedFor(r, "glue"):
				return http.StatusForbidden, "the credential is scoped to another service"
			case r.CreatesTable && r.Body.Location != database+"/orders":
				return http.StatusBadRequest, "a table needs a location"
			}
			return 0, ""
		},
	}
}

// s3Tables follows the pages on the Iceberg REST endpoint and on the supported operations in the guides
// of Amazon S3, and the refusal that apache/iceberg-go#308 reports. Each table has a bucket of its own.
func s3Tables() Profile {
	const bucket = "0a1b2c--table-s3"
	return Profile{
		Name: "S3 Tables", Options: signed("s3tables", "arn:aws:s3tables:eu-west-1:123456789012:bucket/lake"),
		Prefix: "arn%3Aaws%3As3tables%3Aeu-west-1%3A123456789012%3Abucket%2Flake", Bucket: bucket,
		Location: "s3://" + bucket, Key: OwnKey,
		refuse: func(r *Request) (int, string) {
			switch {
			case !isSignedFor(r, "s3tables"):
				return http.StatusForbidden, "the credential is scoped to another service"
			case r.CreatesTable && (r.Body.Staged == nil || *r.Body.Staged):
				return http.StatusBadRequest, "stage-create must be false"
			case r.CreatesTable && r.Body.Location != "":
				return http.StatusBadRequest, "the service chooses the location"
			}
			return 0, ""
		},
		RefusesAtBucket: func(r *http.Request) bool {
			isListing := strings.Trim(r.URL.Path, "/") == bucket
			hasRegion := strings.Contains(r.Header.Get("Authorization"), "/eu-west-1/")
			return isListing || r.Method == http.MethodDelete || !hasRegion ||
				slices.ContainsFunc(slices.Collect(maps.Keys(r.Header)), func(name string) bool {
					return strings.HasPrefix(name, "X-Amz-Meta-") || strings.HasPrefix(name, "X-Amz-Server-Side-Encryption-Aws")
				})
		},
	}
}

// polaris follows apache/polaris#2711 and #5579: without STS, it refuses each request for credentials.
func polaris(server map[string]string, hasSTS bool) Profile {
	p := Profile{
		Name: "Polaris", Prefix: "lake", Bucket: "weir", Key: VendedKey, Config: server,
		Options:           map[string]string{"warehouse": "lake", "credential": "weir:secret", "scope": "PRINCIPAL_ROLE:ALL"},
		NamespaceLocation: "s3://weir/shop/", Location: "s3://weir/shop/orders",
		refuse: func(r *Request) (int, string) {
			switch {
			case r.Header.Get("Authorization") != "Bearer "+token:
				return http.StatusUnauthorized, ""
			case !hasSTS && r.WantsCredentials && r.HasTable:
				return http.StatusBadRequest, "no credentials are available"
			}
			return 0, ""
		},
	}
	if !hasSTS {
		p.Name, p.Key = "Polaris without STS", OwnKey
	}
	return p
}

// nessie follows IcebergCreateTableRequest, IcebergMetadataUpdate, IcebergApiV1TableResource and
// NessieModelIceberg in Nessie's source. It keeps the history itself, and shows only the head.
func nessie(server map[string]string) Profile {
	return Profile{
		Name: "Nessie", Options: map[string]string{"warehouse": "lake"}, Prefix: "main%7Clake", Bucket: "weir",
		Location: "s3://weir/shop/orders_5f0c", Key: OwnKey, Config: server, KeepsFiles: true, prefixIsDefault: true,
		refuse: func(r *Request) (int, string) {
			switch {
			case r.CreatesTable && r.Body.Staged == nil:
				return http.StatusBadRequest, "stageCreate is not set"
			case slices.ContainsFunc(r.Body.Updates, func(u Update) bool { return u.Action == "remove-snapshots" }):
				return http.StatusBadRequest, "a client may not manage snapshots"
			}
			return 0, ""
		},
		show: func(t *Table) {
			t.Properties["nessie.commit.id"] = "2e1cfa82"
			if t.Properties["gc.enabled"] == "" {
				t.Properties["gc.enabled"] = "false"
			}
			if head := t.Snapshot(t.Head); head != nil {
				alone := *head
				alone.Parent, t.Snapshots = 0, []*Snapshot{&alone}
			}
		},
	}
}

// lakekeeper follows validate_table_properties and generate_table_config in Lakekeeper's source.
func lakekeeper(server map[string]string) Profile {
	return Profile{
		Name: "Lakekeeper", Options: map[string]string{"warehouse": "lake", "token": token}, Bucket: "weir",
		Prefix: "0192b5a4-7c3e-7d10-8f6a-1c2d3e4f5a6b", Location: "s3://weir/0192b5a5/0192b5a6", Key: VendedKey,
		NamespaceLocation: "s3://weir/0192b5a5", Config: server, prefixIsDefault: true,
		refuse: func(r *Request) (int, string) {
			names := slices.Collect(maps.Keys(r.Body.Properties))
			for _, u := range r.Body.Updates {
				names = slices.AppendSeq(names, maps.Keys(u.Updates))
			}
			if i := slices.IndexFunc(names, isUnknownToLakekeeper); i >= 0 {
				return http.StatusConflict, "unsupported property " + names[i]
			}
			return 0, ""
		},
	}
}

func isUnknownToLakekeeper(property string) bool {
	rest, isOfMetadata := strings.CutPrefix(property, "write.metadata.")
	known := []string{"previous-versions-max", "delete-after-commit.enabled", "compression-codec"}
	return property == "write.data.path" ||
		isOfMetadata && !slices.Contains(known, rest) && !strings.HasPrefix(rest, "metrics.")
}
