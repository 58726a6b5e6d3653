// Package imports holds the test of who may import what.
package imports

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const module = "github.com/weirstream/weir/"

// direction says for each package, sub-packages included, what it may import of the project besides
// its own sub-packages and the leaves under internal that belong to nobody. Arrows point one way:
// towards record. What is "declared by the consumer" needs no arrow: task declares the interfaces
// that it calls, and sidecar joins them with what implements them.
var direction = map[string][]string{
	"record": {},
	"topology": {
		"record", "sql", "internal/testhook/planted", "internal/formats/schema", "internal/remote/service",
		"internal/remote/postgres", "internal/remote/files", "internal/remote/custom", "internal/remote/destination",
		"internal/remote/fill", "internal/report/failing", "internal/contracts/viewdef", "internal/contracts/deletion",
		"internal/remote/mysql", "internal/remote/dblookup", "internal/remote/iceberg", "internal/contracts/traced",
		"internal/contracts/verifying",
		"internal/remote/httpapi", "internal/remote/oauthtoken",
	},
	"barrier":    {"record", "internal/testhook/planted"},
	"statestore": {"record", "internal/testhook/planted"},
	"checkpoint": {
		"record", "internal/remote/store", "internal/testhook/planted", "internal/formats/allowance",
		"internal/formats/tablestart", "internal/report/damage", "internal/formats/inherited",
	},
	"consumer": {"record", "internal/broker/kafka", "internal/broker/wire"},
	"exchange": {"record"},
	"txsink": {
		"record", "barrier", "internal/broker/kafka", "internal/broker/wire", "internal/testhook/planted",
		"internal/broker/topiclimits", "internal/broker/ledgertopic",
	},
	"task": {
		"record", "barrier", "topology", "exchange", "internal/testhook/planted", "internal/remote/service",
		"internal/report/failing", "internal/contracts/deletion", "internal/contracts/verifying",
	},
	"raftcoord": {"record", "barrier", "internal/remote/peer", "internal/broker/rendezvous"},
	"config":    {"record", "topology", "sql", "internal/formats/schema", "internal/remote/store/cloud"},
	"admin":     {},
	"observe":   {"task", "topology"},
	"sql":       {"internal/formats/schema"},
	"sdk":       {},
	"sidecar":   {everything},
	".": {
		"app/cli", "internal/remote/custom", "internal/remote/viewclient", "internal/formats/typedjson",
		"record", "topology",
	},
	"cmd":      {everything},
	"examples": {everything},
	"tests":    {everything},
}

// leaves says the same of the packages under internal and app. One that is not listed imports nothing of
// the project and may be imported by all; one that is listed may be imported only by those who name
// it in direction, or by those with everything.
var leaves = map[string][]string{
	"internal/broker/kafka":        {"internal/broker/wire"},
	"internal/formats/typedjson":   {},
	"internal/broker/wire":         {"record"},
	"internal/remote/service":      {"record"},
	"internal/remote/httpapi":      {"internal/remote/service", "internal/remote/oauthtoken"},
	"internal/formats/schema":      {"record", "internal/contracts/traced"},
	"internal/contracts/traced":    {"record"},
	"internal/contracts/viewdef":   {"record"},
	"internal/broker/ledgertopic":  {"internal/broker/kafka"},
	"internal/broker/topiclimits":  {"record"},
	"internal/contracts/deletion":  {"record"},
	"internal/contracts/verifying": {"record"},
	"internal/formats/allowance":   {"record"},
	"internal/formats/tablestart":  {"record"},
	"internal/formats/inherited":   {"record"},
	"internal/report/damage":       {"record"},
	"internal/report/failing":      {"record"},
	"internal/tool/verify":         {},
	"internal/tool/embedded":       {"internal/formats/schema"},
	"internal/tool/instance":       {},
	"internal/tool/memstate":       {"record"},
	"app/offline":                  {"record", "topology", "task", "exchange", "internal/tool/memstate"},
	"internal/broker/scan":         {"record", "internal/broker/kafka"},
	"app/dlq": {
		"admin", "record", "topology", "internal/broker/kafka", "internal/broker/scan", "app/recent",
	},
	"app/recent": {
		"admin", "internal/broker/kafka", "internal/broker/scan", "internal/formats/schema", "app/tail",
	},
	"app/tablecheck": {
		"record", "topology", "internal/broker/kafka", "internal/broker/scan", "internal/remote/destination",
	},
	"app/tail": {"record", "topology", "internal/broker/scan", "internal/formats/schema"},
	"app/scaffold": {
		"topology", "config", "internal/broker/scan", "internal/formats/schema", "app/tail",
	},
	"app/pipelinetest": {
		"record", "topology", "config", "task", "app/offline", "app/trialschema",
		"internal/contracts/deletion",
	},
	"app/query": {
		"record", "topology", "config", "task", "internal/broker/scan", "internal/formats/schema",
		"app/offline", "app/scaffold", "app/tail", "internal/remote/fill",
		"internal/remote/viewclient",
	},
	"app/trialschema": {"record", "topology", "config", "internal/tool/embedded", "internal/formats/schema"},
	"internal/remote/destination": {
		"record", "internal/remote/files", "internal/remote/iceberg", "internal/formats/schema",
	},
	"internal/remote/iceberg": {
		"record", "internal/formats/schema", "internal/remote/destination", "internal/remote/store",
		"internal/remote/files/parquetfile", "internal/contracts/deletion", "internal/remote/oauthtoken",
	},
	"internal/remote/postgres": {
		"record", "internal/formats/schema", "internal/remote/destination", "internal/remote/dblookup",
	},
	"internal/remote/files": {
		"record", "internal/formats/schema", "internal/remote/destination", "internal/remote/store/s3store",
		"internal/remote/store/cloud", "internal/remote/store/cloudstore",
	},
	"internal/remote/fill":       {"internal/remote/dblookup"},
	"internal/remote/dblookup":   {"internal/formats/schema", "internal/remote/destination", "internal/remote/postgres"},
	"internal/remote/mysql":      {"internal/formats/schema", "internal/remote/destination", "internal/remote/dblookup"},
	"internal/remote/viewclient": {"internal/formats/typedjson"},
	"internal/remote/custom":     {"record"},
	"internal/remote/store":      {"record", "internal/broker/kafka", "internal/broker/wire"},
	"internal/remote/peer":       {"internal/report/seldom"},
	"internal/testhook/planted":  {"record"},
	"internal/broker/rendezvous": {"internal/broker/kafka"},
	"app/provision": {
		"topology", "internal/broker/kafka", "internal/broker/ledgertopic", "internal/remote/store", "internal/remote/fill",
	},
	"app/produce": {"internal/tool/embedded", "internal/broker/kafka", "internal/broker/scan"},
	"app/generate": {
		"topology", "app/dev", "internal/tool/embedded", "internal/formats/schema", "app/trialschema",
	},
	"app/cli":  {everything},
	"app/demo": {"internal/tool/embedded", "internal/tool/instance", "internal/tool/verify"},
	"app/dev": {
		"record", "task", "topology", "observe", "internal/tool/embedded", "app/offline",
		"app/trialschema", "internal/remote/fill",
	},
}

// homes are the packages that a driver is confined to.
var homes = map[string][]string{
	// verify reads on its own: what the job's reader gets wrong must show.
	"github.com/IBM/sarama":         {"internal/broker/kafka", "consumer", "txsink", "internal/tool/verify", "tests"},
	"github.com/cockroachdb/pebble": {"statestore", "sidecar/internal/views/index", "tests"},
	"github.com/hashicorp/raft":     {"raftcoord"},
	"github.com/hashicorp/raft-wal": {"raftcoord"},
	"github.com/hashicorp/go-hclog": {"raftcoord"},
	"github.com/jackc": {
		"topology/internal/destinations/database/sqlsink", "internal/remote/postgres/pgdial",
		"internal/remote/postgres/pglookup", "tests",
	},
	"github.com/go-sql-driver": {
		"topology/internal/destinations/database/sqlsink", "internal/remote/mysql/mydial", "tests",
	},
	"github.com/parquet-go": {
		"internal/remote/files/parquetfile", "internal/remote/iceberg", "tests/released/internal/fixture",
	},
	"github.com/apache/iceberg-go": {"internal/remote/iceberg"},
	// The rest of that library would cost each sidecar 40 MB.
	"github.com/apache/iceberg-go/table":   {"tests"},
	"github.com/apache/iceberg-go/catalog": {"tests"},
	"github.com/spf13/viper":               {"config"},
	"github.com/minio/minio-go":            {"internal/remote/store/s3store"},
	"golang.org/x/oauth2/google":           {"internal/remote/store/cloudstore/gcs"},
	"lukechampine.com/blake3":              {"internal/formats/digest"},
	"github.com/cockroachdb/apd":           {"topology/internal/eval/decimal"},
	"github.com/expr-lang/expr":            {"topology/expression"},
	"github.com/twmb/franz-go/pkg/kfake":   {"internal/tool/embedded", "tests"},
	"github.com/twmb/franz-go/pkg/sr":      {"internal/tool/embedded", "internal/formats/schema/registry", "tests"},
	"github.com/twmb/franz-go/pkg/kerr": {
		"internal/tool/embedded", "internal/broker/kafka", "internal/broker/scan", "app/dlq",
		"internal/broker/rendezvous", "sidecar/internal/topics/filling", "tests",
	},
	"go.opentelemetry.io": {"tests"},
	"github.com/aws":      {"internal/broker/kafka", "internal/remote/iceberg/catalog"},
	// Commands that read and write outside a job need a whole client, which the record path is not.
	"github.com/twmb/franz-go": {
		"internal/tool/embedded", "app/produce", "internal/broker/kafka", "internal/broker/scan",
		"app/dlq", "internal/broker/rendezvous", "sidecar/internal/topics/filling", "examples", "tests",
	},
}

const everything = "*"

// app is the top of the program.
const app = "app"

func TestImportDirection(t *testing.T) {
	found, err := violations(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range found {
		t.Error(v)
	}
}

func TestViolationsAreNamed(t *testing.T) {
	tree := fstest.MapFS{
		"record/r.go":  source("record", "fmt"),
		"record/up.go": source("record", module+"barrier"),
		"consumer/c.go": source("consumer", "github.com/IBM/sarama", module+"internal/broker/kafka",
			module+"internal/words"),
		"consumer/c_test.go":       source("consumer", module+"tests/kafkatest"),
		"statestore/s.go":          source("statestore", "github.com/IBM/sarama", module+"statestore/tables"),
		"sidecar/s.go":             source("sidecar", module+"app/offline"),
		"task/t.go":                source("task", module+"internal/tool/verify"),
		"internal/words/w.go":      source("words", module+"record"),
		"admin/a.go":               source("admin", module+"tests/kafkatest"),
		"internal/words/up.go":     source("words", module+"sql/syntax"),
		"pipelines/p.go":           source("pipelines", module+"record"),
		"sidecar/coordinator/s.go": source("coordinator", module+"task", "github.com/twmb/franz-go/pkg/kfake"),
	}
	got, err := violations(tree)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"admin/a.go: admin may not import tests/kafkatest",
		"internal/words/up.go: internal/words may not import sql/syntax",
		"internal/words/w.go: internal/words may not import record",
		"pipelines/p.go: package pipelines has no rule: add it to direction",
		"record/up.go: record may not import barrier",
		"sidecar/coordinator/s.go: github.com/twmb/franz-go/pkg/kfake belongs to internal/tool/embedded, tests",
		"sidecar/s.go: sidecar may not import app/offline",
		"statestore/s.go: github.com/IBM/sarama belongs to internal/broker/kafka, consumer, txsink, " +
			"internal/tool/verify, tests",
		"task/t.go: task may not import internal/tool/verify",
	}
	if !slices.Equal(got, want) {
		t.Errorf("violations:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func source(pkg string, imports ...string) *fstest.MapFile {
	var b strings.Builder
	fmt.Fprintf(&b, "package %s\n", pkg)
	for _, i := range imports {
		fmt.Fprintf(&b, "import _ %q\n", i)
	}
	return &fstest.MapFile{Data: []byte(b.String())}
}

// violations reads the imports of every file but the tests, whatever its build tags.
func violations(tree fs.FS) ([]string, error) {
	var found []string
	err := walkSources(tree, func(name string, file *ast.File) {
		for _, i := range file.Imports {
			if fault := check(path.Dir(name), strings.Trim(i.Path.Value, `"`)); fault != "" {
				found = append(found, name+": "+fault)
			}
		}
	})
	return found, err
}

// walkSources visits the package clause and the imports of each Go file that is not a test.
func walkSources(tree fs.FS, visit func(name string, file *ast.File)) error {
	return fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." &&
			(strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata" || d.Name() == "node_modules"):
			return fs.SkipDir
		case d.IsDir(), !strings.HasSuffix(name, ".go"), strings.HasSuffix(name, "_test.go"):
			return nil
		}
		src, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, src, parser.ImportsOnly)
		if err != nil {
			return err
		}
		visit(name, file)
		return nil
	})
}

// check says what is wrong with pkg importing imported, or nothing.
func check(pkg, imported string) string {
	if ours, ok := strings.CutPrefix(imported, module); ok {
		return checkOurs(pkg, ours)
	}
	var home []string
	longest := ""
	for driver, at := range homes {
		if within(imported, driver) && len(driver) > len(longest) {
			longest, home = driver, at
		}
	}
	if longest != "" && !slices.ContainsFunc(home, func(h string) bool { return within(pkg, h) }) {
		return longest + " belongs to " + strings.Join(home, ", ")
	}
	return ""
}

func checkOurs(pkg, imported string) string {
	owner := unit(pkg)
	may, known := direction[owner]
	if strings.Contains(owner, "/") {
		may, known = leaves[owner], true
	}
	_, reserved := leaves[unit(imported)]
	switch {
	case !known:
		return "package " + owner + " has no rule: add it to direction"
	case unit(imported) == "tests" && owner != "tests":
	case within(imported, app) && !within(pkg, app) && owner != "." && owner != "tests":
	case unit(imported) == owner, slices.Contains(may, everything), slices.Contains(may, unit(imported)),
		slices.Contains(may, imported):
		return ""
	case within(imported, "sql") && within(pkg, app):
		return ""
	case strings.Contains(unit(imported), "/") && !reserved:
		return ""
	}
	return pkg + " may not import " + imported
}

// unit is the part of the project that a package belongs to: its first directory, a directory
// in app, or a directory in one of the groups under internal.
func unit(pkg string) string {
	parts := strings.Split(pkg, "/")
	depth := map[string]int{app: 2, "internal": 3}[parts[0]]
	return path.Join(parts[:min(max(depth, 1), len(parts))]...)
}

// within says whether pkg is parent or lies below it; a major version is below, raft-wal is not below raft.
func within(pkg, parent string) bool {
	return pkg == parent || strings.HasPrefix(pkg, parent+"/")
}
