package weir_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"
)

// openAPI is sdk/protocol/views.openapi.yaml. Unlike that file, it allows no undeclared field.
type openAPI struct {
	document map[string]any
	compiler *jsonschema.Compiler
}

func readOpenAPI(t *testing.T) (api openAPI) {
	text, err := os.ReadFile("sdk/protocol/views.openapi.yaml")
	must(t, err)
	// The parts of allOf are written without braces, and stay open.
	uses := regexp.MustCompile(`\{(\$ref: "#/components/schemas/)`)
	must(t, yaml.Unmarshal(uses.ReplaceAll(text, []byte("{unevaluatedProperties: false, $1")), &api.document))
	api.compiler = jsonschema.NewCompiler()
	must(t, api.compiler.AddResource("views.json", api.document))
	return api
}

// validate checks JSON against the schema at a path, whose names are separated by spaces.
func (api openAPI) validate(t *testing.T, path, text string) error {
	t.Helper()
	node, pointer := api.document, "views.json#"
	names := strings.Fields(path)
	for i, name := range names {
		if target, ok := node["$ref"].(string); ok {
			return api.validate(t, strings.Join(append(strings.Split(target, "/")[1:], names[i:]...), " "), text)
		}
		node, _ = node[name].(map[string]any)
		pointer += "/" + strings.ReplaceAll(name, "/", "~1")
	}

	schema, err := api.compiler.Compile(pointer)
	must(t, err)
	value, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	must(t, err)
	return schema.Validate(value)
}

func (j viewedJob) followsOpenAPI(t *testing.T) {
	_, err := j.latest.Get(t.Context(), "a", j.write(t, 4, "a", "b")...)
	must(t, err)
	api := readOpenAPI(t)
	for _, c := range []struct {
		method, route, target, body string
		status                      int
	}{
		{"get", "", "", "", 200},
		{"get", "/{view}/{key}", "/latest/a?after=orders:0:0&min_checkpoint=1&epoch=e&timeout=1s", "", 200},
		{"get", "/{view}/{key}", "/latest/absent", "", 200},
		{"get", "/{view}/{key}", "/absent/a", "", 404},
		{"get", "/{view}/{key}", "/latest/a?min_checkpoint=999999999&timeout=1ms", "", 503},
		{"get", "/{view}", "/latest?n=4&limit=1&order=desc", "", 200},
		{"get", "/{view}", "/latest?n.lt=0&limit=1000", "", 200},
		{"get", "/{view}", "/latest?limit=1001", "", 400},
		{"post", "/{view}", "/latest", `{"keys":["a",["b"],null,7]}`, 200},
		{"post", "/{view}", "/latest", `{"keys":[]}`, 200},
		{"post", "/{view}", "/latest", `{"keys":[],"other":1}`, 400},
		{"post", "/{view}", "/latest", `{"keys":[` + strings.Repeat("1,", 1000) + `1]}`, 413},
	} {
		response := j.request(t, strings.ToUpper(c.method), c.target, c.body, "application/json")
		reply, err := io.ReadAll(response.Body)
		response.Body.Close()
		must(t, err)
		equal(t, []any{c.target, response.StatusCode}, []any{c.target, c.status})

		operation := "paths /api/v1/views" + c.route + " " + c.method
		schema := fmt.Sprintf("%s responses %d content %s schema", operation, c.status, response.Header.Get("Content-Type"))
		must(t, api.validate(t, schema, string(reply)))
		if api.validate(t, schema, `{"undeclared":1,`+string(reply[1:])) == nil {
			t.Errorf("%s accepts an undeclared field", schema)
		}
		if c.body != "" {
			err := api.validate(t, operation+" requestBody content application/json schema", c.body)
			equal(t, []any{c.body, err == nil}, []any{c.body, c.status == http.StatusOK})
		}
	}
	j.checkEvents(t, api)
}

func (j viewedJob) checkEvents(t *testing.T, api openAPI) {
	response := j.request(t, http.MethodGet, "/latest?n=4", "", "text/event-stream")
	defer response.Body.Close()
	schemas := "paths /api/v1/views/{view} get responses 200 content " + response.Header.Get("Content-Type") + " x-events "

	var name string
	var checked []string
	for lines := bufio.NewScanner(response.Body); len(checked) < 3 && lines.Scan(); {
		switch field, value, _ := strings.Cut(lines.Text(), ": "); field {
		case "event":
			name = value
		case "data":
			must(t, api.validate(t, schemas+name, value))
			checked = append(checked, name)
		}
	}
	equal(t, checked, []string{"reset", "changes", "checkpoint"})
}

func (j viewedJob) request(t *testing.T, method, target, body, accept string) *http.Response {
	request, err := http.NewRequestWithContext(t.Context(), method, j.url+"/api/v1/views"+target, strings.NewReader(body))
	must(t, err)
	request.Header.Set("Accept", accept)
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	return response
}
