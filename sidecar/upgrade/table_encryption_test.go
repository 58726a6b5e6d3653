package upgrade

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/remote/iceberg/icebergtest"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
)

func TestAnUpgradeFindsTheTablesThatWouldLoseTheirEncryption(t *testing.T) {
	const (
		keys           = ", 's3.access-key-id' = 'lake', 's3.secret-access-key' = 'hidden'"
		lost, doubtful = "refused: [sink shop-orders: the catalog has its own", "cannot tell, because"
		unknown        = "refused: [sink shop-orders: the catalog asks"
	)
	for name, c := range map[string]struct {
		options, location, sent, want string
		vends, isDown, isPlain        bool
	}{
		"the job's login":            {},
		"keys":                       {options: keys, want: lost},
		"vended keys":                {vends: true, want: lost},
		"the server turns it off":    {sent: "none", want: lost},
		"the server sets it":         {options: keys, sent: "kms"},
		"the server overrules it":    {options: ", 's3.sse.type' = 'kms'", sent: "none", want: lost},
		"the options set it":         {options: ", 's3.sse.type' = 'kms', 's3.sse.key' = 'lake'", vends: true},
		"the default is accepted":    {options: ", 's3.sse.type' = 'none'", vends: true},
		"another server":             {options: keys + ", 's3.endpoint' = 'http://127.0.0.1:2'"},
		"another store":              {options: keys, location: "file:///lake"},
		"a job without encryption":   {options: keys, isPlain: true},
		"an unknown encryption":      {sent: "dsse-kms", isPlain: true, want: unknown},
		"no answer":                  {isDown: true, want: doubtful},
		"no answer, but keys":        {isDown: true, options: keys, want: lost},
		"no answer to a plain job":   {isDown: true, isPlain: true},
		"no answer, but the options": {isDown: true, options: keys + ", 's3.sse.type' = 's3'"},
	} {
		t.Run(name, func(t *testing.T) {
			lake := &icebergtest.Catalog{Location: cmp.Or(c.location, "s3://lake/orders"), Config: map[string]string{}}
			if err := lake.Create(`{"schema":{"type":"struct","schema-id":0,"fields":[]}}`); err != nil {
				t.Fatal(err)
			}
			if c.sent != "" {
				lake.Config["s3.sse.type"] = c.sent
			}
			if c.vends {
				vended := icebergtest.Object{"s3.access-key-id": "lake", "s3.secret-access-key": "hidden"}
				lake.Credentials = []icebergtest.Object{{"prefix": lake.Location, "config": vended}}
			}
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if c.isDown || r.Method != http.MethodGet {
					w.WriteHeader(http.StatusServiceUnavailable)
					return
				}
				lake.ServeHTTP(w, r)
			}))
			defer server.Close()

			got := checkIcebergJob(t, fmt.Sprintf("'uri' = '%s'%s", server.URL, c.options), c.isPlain)
			if !strings.Contains(got, cmp.Or(c.want, "refused: [], changed: []")) || strings.Contains(got, "hidden") {
				t.Errorf("got %s, want %q", got, c.want)
			}
		})
	}
}

// checkIcebergJob returns the result of the checks for a job of an earlier release.
func checkIcebergJob(t *testing.T, catalogOptions string, isPlain bool) string {
	script, err := config.Parse("job.sql", fmt.Appendf(nil, `SET 'pipeline.name' = 'shop';
		CREATE TABLE orders (id INT) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
		CREATE CATALOG lake WITH ('type' = 'iceberg', 'catalog-type' = 'rest', %s);
		CREATE TABLE lake.shop.orders (id INT);
		INSERT INTO lake.shop.orders SELECT id FROM orders;`, catalogOptions), nil)
	if err != nil {
		t.Fatal(err)
	}
	job := &Job{}
	job.Settings.Graph = script.Graph
	job.Settings.S3 = s3store.S3Options{
		Endpoint: "http://127.0.0.1:1", Credentials: s3store.S3Credentials{AccessKey: "job", SecretKey: "hidden"},
		Encryption: s3store.EncryptKMS, KMSKey: "checkpoints",
	}
	if isPlain {
		job.Settings.S3.Encryption, job.Settings.S3.KMSKey = s3store.EncryptNone, ""
	}
	u := &Upgrade{job: job, last: &checkpoint.Manifest{Plan: `{"plan_version":5}`}, Comparison: new(ops.Comparison)}
	if err := u.runChecks(t.Context()); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("refused: %v, changed: %v", u.Comparison.Refusals, u.Comparison.Changes)
}
