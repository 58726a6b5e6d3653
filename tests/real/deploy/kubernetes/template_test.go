//go:build deploy && linux

package kubernetes

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/tools"
)

// render runs helm template, which needs no control plane.
func render(t *testing.T, pipeline string, flags ...string) (string, error) {
	t.Helper()
	cmd := exec.Command(tools.Path(t, "helm"), append([]string{
		"template", "orders", testrun.File("deploy/helm/weir"), "--set", "image=" + weirImage,
		"--set-file", "pipeline=" + write(t, "pipeline.yaml", "parallelism: 1\n"+pipeline),
	}, flags...)...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+os.DevNull)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestTheChartRefusesLiteralSecrets(t *testing.T) {
	deliver := func(keys string) string { return "sinks: {out: {deliver: {" + keys + "}}}" }
	refused := []string{
		`tracing: {headers: "a=${A},api-key=HUSH"}`,
		`tracing: {headers: "x-honeycomb-team=HUSH"}`,
		`tracing: {headers: "upstream=Bearer%20HUSH"}`,
		deliver(`headers: {Authorization: HUSH}`),
		deliver(`headers: {X-Routing-Key-Secret: HUSH}`),
		`operators: {ask: {call: {headers: {X-Api-Key: HUSH}}}}`,
		deliver(`headers: {Authorization: "Bearer ${TOKEN:HUSH}"}`),
		deliver(`headers: {X-Upstream: Bearer HUSH}`),
		deliver(`headers: {Authorization:Bearer HUSH}`),
		`sinks: {out: {postgres: {url: "postgres://weir:HUSH@db/shop"}}}`,
		`sinks: {out: {postgres: {url: "postgres://weir@db/shop?password=HUSH"}}}`,
		`sinks: {out: {postgres: {url: "postgres://weir@db/shop", password: HUSH}}}`,
		`sinks: {out: {mysql: {url: "mysql://weir:HUSH@db/shop"}}}`,
		`sinks: {out: {destination: {name: a, options: {token: HUSH}}}}`,
		`sinks: {out: {iceberg: {catalog: {credential: "weir:HUSH"}}}}`,
		`sinks: {out: {iceberg: {catalog: {s3.secret-access-key: HUSH}}}}`,
		`sinks: {out: {iceberg: {catalog: {header.X-Api-Key: HUSH}}}}`,
		`sinks: {out: {iceberg: {uri: "https://weir:HUSH@lake/"}}}`,
		deliver(`url: "http://${USER}:HUSH@shop/"`),
		deliver(`url: "http://shop/?a=${A}&api_key=HUSH"`),
	}
	for _, k := range config.Keys() {
		if k.Secret && !strings.HasSuffix(k.Path, ".access_key") { // an access key is only an identifier
			refused = append(refused,
				strings.ReplaceAll(k.Path, ".", ": {")+": HUSH"+strings.Repeat("}", strings.Count(k.Path, ".")))
		}
	}
	for _, pipeline := range refused {
		if out, err := render(t, pipeline); err == nil || !strings.Contains(out, "stored in clear text") ||
			strings.Contains(out, "HUSH") {
			t.Errorf("%s: %v: %.300s", pipeline, err, out)
		}
	}
	if out, _ := render(t, "",
		"--set", "env[0].name=OTEL_EXPORTER_OTLP_HEADERS,env[0].value=HUSH"); !strings.Contains(out, "use valueFrom") {
		t.Errorf("headers in env: %.300s", out)
	}
	accepted := `tracing: {headers: "authorization=Bearer%20${A}"}` + "\noperators: {plain: null}\n" + deliver(
		`url: "http://ann:${PASSWORD}@shop/?team=a&key=${KEY}", headers: {X-Team: shop, X-Version: 2, Authorization: `+
			`"Bearer ${TOKEN}"}`)
	if out, err := render(t, accepted); err != nil {
		t.Errorf("references to secrets are refused: %s", out)
	}
}

// Earlier versions of the chart accept these values, so an upgrade must too.
func TestTheChartAcceptsLiteralsThatAreNoSecrets(t *testing.T) {
	const pipeline = `
tracing: {headers: "X-Scope-OrgID=shop, x-honeycomb-dataset=orders"}
sinks:
  lake:
    iceberg:
      catalog: {oauth2-server-uri: "https://login/token", credential: "weir:${SECRET}", s3.access-key-id: ID}
  out:
    deliver:
      url: "http://${USER:ann}:${PASSWORD}@shop/?keyspace=orders&author=ann&max_tokens=100&partitionKey=id"
      headers: {X-Routing-Key: orders, X-Author: ann, X-Auth-Method: mtls, X-Key-Id: 7}
`
	env := `env=[{"name": "OTEL_EXPORTER_OTLP_HEADERS", "value": "X-Scope-OrgID=shop,api-key=$(KEY)"}]`
	if out, err := render(t, pipeline, "--set-json", env); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

func TestAScriptKeepsItsOwnSettings(t *testing.T) {
	const job, parallelism = "WEIR__JOB", "WEIR__PARALLELISM"
	for _, c := range []struct {
		script, pipeline string
		has, lacks       []string
	}{
		{"-- SET 'pipeline.name' = 'no';\n", "", []string{job, parallelism, "kafka://orders-weir-checkpoints"}, nil},
		{"SET 'pipeline.name' = 'Daily totals'; SET 'parallelism.default' = '-1';", "", []string{job, parallelism}, nil},
		{
			"set pipeline.name = a.b;\nSET 'parallelism.default' = '2';", "",
			[]string{"kafka://a.b-weir-checkpoints"}, []string{job, parallelism},
		},
		{"SET 'pipeline.name' = '${NAME}';", "", []string{"kafka://orders-weir-checkpoints"}, []string{job}},
		{"SELECT 1", "{sql: job.sql, job: a, checkpoint: {store: 's3://b'}}", nil, []string{job, "kafka://"}},
	} {
		out, err := render(t, "", "--set-file", "pipeline="+write(t, "pipeline.yaml", c.pipeline),
			"--set-file", "sql="+write(t, "job.sql", c.script), "--set", "mode=deployment,peerTLSSecret=tls")
		for _, part := range slices.Concat(c.has, c.lacks) {
			if want := slices.Contains(c.has, part); err != nil || strings.Contains(out, part) != want {
				t.Errorf("%q: the presence of %s is not %v: %v", c.script, part, want, err)
			}
		}
	}
}

func TestAClusterTakesTheBucketsOfGoogleAndAzureButNotTheirSecrets(t *testing.T) {
	const container = "abfss://lake@account.dfs.core.windows.net/weir"
	for _, c := range []struct{ url, checkpoint, script, refusal string }{
		{url: "gs://lake/weir"},
		{url: container, checkpoint: "azure: {account_key: '${KEY}'}"},
		{checkpoint: "store: 'wasbs://lake@account.blob.core.windows.net'"},
		{url: "gs://a:b@lake", refusal: "a password"},
		{url: container + "?sig=a", refusal: "a token"},
		{url: container, checkpoint: "azure: {sas_token: a}", refusal: "sas_token would be stored in clear text"},
		{url: container, script: "SET 'weir.checkpoint.azure.account_key' = 'a';", refusal: "literal password"},
		{url: container, script: "WITH ('path' = '" + container + "?sig=a');", refusal: "literal password"},
		{url: container, script: "WITH ('credential' = 'a');", refusal: "literal password"},
		{url: container, script: "WITH ('s3.secret-access-key' = 'a');", refusal: "literal password"},
		{url: container, script: "SET 'weir.kafka.sasl.oauth.assertion.jwt' = 'a';", refusal: "literal password"},
	} {
		pipeline := write(t, "pipeline.yaml", "{sql: job.sql, checkpoint: {"+c.checkpoint+"}}")
		out, err := render(t, "", "--set-file", "pipeline="+pipeline,
			"--set-file", "sql="+write(t, "job.sql", c.script+"SELECT 1"),
			"--set", "mode=deployment,peerTLSSecret=tls,store.url="+c.url)
		if (err != nil) != (c.refusal != "") || !strings.Contains(out, c.refusal) {
			t.Errorf("%+v: %v: %.300s", c, err, out)
		}
	}
}

func TestTheChartGivesEachPodItsZoneOnRequest(t *testing.T) {
	const variable = `{name: WEIR__KAFKA__CLIENT_RACK, valueFrom: {fieldRef: {fieldPath: ` +
		`"metadata.labels['topology.kubernetes.io/zone']"}}}`
	for flag, want := range map[string]bool{"mode=single": false, "zoneAsRack=null": false, "zoneAsRack=true": true} {
		out, err := render(t, "", "--show-only", "templates/workload.yaml", "--set", flag)
		if err != nil || strings.Contains(out, variable) != want {
			t.Errorf("%s: the presence of the variable is not %v: %v\n%s", flag, want, err, out)
		}
	}
}

func TestSpreadingKeepsTheUsersChoices(t *testing.T) {
	const own = `affinity={"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 7}]}}`
	for _, c := range []struct{ flag, has, lacks string }{
		{"--set-json=" + own, `[{"weight":7},{"podAffinityTerm"`, "topologySpreadConstraints"},
		{"--set=spread.whenUnsatisfiable=DoNotSchedule", `["pod-template-hash"],"maxSkew":1`, "podAntiAffinity"},
		{"--set=mode=statefulset", "podAntiAffinity", "matchLabelKeys"},
		{"--kube-version=1.30.2-eks", "kind: Deployment", "podAntiAffinity"},
	} {
		out, err := render(t, "", "--set", "mode=deployment,replicas=3,store.url=s3://bucket,peerTLSSecret=tls", c.flag)
		if err != nil || !strings.Contains(out, c.has) || strings.Contains(out, c.lacks) {
			t.Errorf("%s: want %s without %s: %v\n%s", c.flag, c.has, c.lacks, err, out)
		}
	}
}

func TestTheCheckAndTheBudgetDoNotBlock(t *testing.T) {
	for template, wanted := range map[string][]string{
		"disruption-budget.yaml": {"unhealthyPodEvictionPolicy: AlwaysAllow"},
		"upgrade-check.yaml": {
			`"sidecar.istio.io/nativeSidecar":"true"`, `linkerd.io/proxy-enable-native-sidecar":"true"`,
			`"inject":"check"`, `"mesh":"check"`,
		},
		"workload.yaml": {`"inject":"job"`, `"mesh":"job"`, "/readyz?views=1"},
	} {
		out, err := render(t, "", "--show-only", "templates/"+template,
			"--set", "mode=deployment,store.url=s3://bucket,peerTLSSecret=tls",
			"--set", "podLabels.inject=job,podAnnotations.mesh=job,upgradeCheck.podLabels.inject=check,"+
				"upgradeCheck.podAnnotations.mesh=check")
		for _, want := range wanted {
			if err != nil || !strings.Contains(out, want) {
				t.Errorf("%s lacks %s: %v\n%s", template, want, err, out)
			}
		}
	}
}

func TestTheChartSchedulesVerifications(t *testing.T) {
	if out, err := render(t, ""); err != nil || strings.Contains(out, "CronJob") {
		t.Errorf("without a schedule: %v: %s", err, out)
	}

	out, err := render(t, "", "--show-only", "templates/verify.yaml", "--set", "verify.schedule=0 3 * * *",
		"--set", "verify.tablesSchedule=@hourly", "--set", "verify.args={--ignore-foreign}")
	const args = `args: ["verify","/etc/weir/pipeline.yaml","--allow-unchecked","--address",` +
		`"http://orders-weir.default.svc:8470","--state-dir","/tmp/state",`
	for _, want := range []string{
		"name: orders-weir-verify", `schedule: "0 3 * * *"`, args + `"--ignore-foreign"]`,
		"name: orders-weir-tables", `schedule: "@hourly"`, args + `"--tables-only","--ignore-foreign"]`,
		"\n      template:\n        metadata:\n", "\n          restartPolicy: Never\n", "values: [2, 3, 5, 6, 7]",
	} {
		if err != nil || !strings.Contains(out, want) {
			t.Fatalf("%q is missing: %v: %s", want, err, out)
		}
	}
}
