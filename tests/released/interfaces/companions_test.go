package interfaces

import (
	"encoding/json"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"go.yaml.in/yaml/v3"
)

// The Python SDK needs an interpreter, so it has its own test: TestThePythonSDKIsKept.
func TestSDKsAndChartAreKept(t *testing.T) {
	requireKept(t, companionsFile, observeCompanions(t, root))
}

func TestEachPartIsRecorded(t *testing.T) {
	requireRecorded(t, companionsFile,
		"TypeScript value App", "TypeScript type Context", "TypeScript App.handler", "TypeScript Context.setTimer",
		"TypeScript Event.binaryKey", "TypeScript Event.kind", "TypeScript ServeOptions.port?",
		"key chart.upgradeCheck.timeoutSeconds", "value chart.mode = deployment", "field values.yaml .volume.size as string",
		"TypeScript View.follow", "TypeScript ViewError.reason", "TypeScript Page.checkpoint",
		"key views.openapi.yaml get /api/v1/views/{view} 200.next",
		"key views.openapi.yaml get /api/v1/views/{view} event changes.changes",
		"parameter views.openapi.yaml get /api/v1/views/{view} min_checkpoint in query",
	)
	requireRecorded(t, pythonFile,
		"Python Reject", "Python Reject is a subclass of Exception", "Python Event.timer", "Python Context.now",
		"Python Context.emit takes the keyword to", "Python App has a default for token",
		"Python View takes the keyword url", "Python ViewError.reason", "Python Page.checkpoint",
	)
	requireRecorded(t, apiFile, "weir.WithVersion func(string, string) weir.Option", "record.Position.Offset int64")
}

// requireRecorded fails the test unless a file of the recording has the given names.
func requireRecorded(t *testing.T, file string, names ...string) {
	t.Helper()
	stored := recorded(t, file)
	for _, name := range names {
		if !stored[name] {
			t.Errorf("%s lacks %q", file, name)
		}
	}
}

// observeCompanions collects the names of the TypeScript SDK and of the protocols, and the values of
// the Helm chart, in a source tree.
func observeCompanions(t *testing.T, dir string) surface {
	s := surface{}
	s.addTypeScript(t, filepath.Join(dir, "sdk/typescript/src"))
	for _, file := range glob(t, dir, "sdk/protocol/*openapi.yaml") {
		s.addOpenAPI(path.Base(file), readYAML(t, dir, file))
	}

	var schema map[string]any
	must(t, json.Unmarshal([]byte(readFile(t, dir, "deploy/helm/weir/values.schema.json")), &schema))
	s.addSchema(schema, schema, "chart")
	s.addValue("values.yaml", "", readYAML(t, dir, "deploy/helm/weir/values.yaml"))
	return s
}

func readYAML(t *testing.T, path ...string) (document map[string]any) {
	must(t, yaml.Unmarshal([]byte(readFile(t, path...)), &document))
	return document
}

// addOpenAPI adds the operations of an OpenAPI document with their parameters and bodies.
func (s surface) addOpenAPI(file string, document map[string]any) {
	// resolve returns an object, or the one that it refers to.
	resolve := func(value any) map[string]any {
		if target := referenced(document, as[map[string]any](value)); target != nil {
			value = target
		}
		return as[map[string]any](value)
	}
	addBody := func(name string, body any) {
		for _, content := range resolve(resolve(body)["content"]) {
			s.addSchema(document, resolve(content)["schema"], name)
		}
	}

	for route, item := range resolve(document["paths"]) {
		for method, value := range resolve(item) {
			operation, name := resolve(value), file+" "+method+" "+route
			if operation["responses"] == nil {
				continue // this entry is not a method
			}
			s.add("operation %s", name)
			for _, p := range slices.Concat(as[[]any](resolve(item)["parameters"]), as[[]any](operation["parameters"])) {
				s.add("parameter %s %s in %s", name, resolve(p)["name"], resolve(p)["in"])
			}

			addBody(name+" request", operation["requestBody"])
			for status, response := range resolve(operation["responses"]) {
				addBody(name+" "+status, response)
				stream := resolve(resolve(resolve(response)["content"])["text/event-stream"])
				for event, schema := range resolve(stream["x-events"]) {
					s.addSchema(document, schema, name+" event "+event)
				}
			}
		}
	}
}
