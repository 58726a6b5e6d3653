package dockerfile

import (
	"reflect"
	"strings"
	"testing"
)

const sample = `# A comment.
FROM golang AS build
RUN go build -trimpath -o /out/a ./cmd/a

FROM scratch AS a
COPY --from=build --chown=1:1 /out/a /a
LABEL title=a
USER 1
EXPOSE 80 81
ENTRYPOINT ["/a"]
`

func TestParse(t *testing.T) {
	stages, err := Parse(sample)
	if err != nil {
		t.Fatal(err)
	}
	want := &Stage{
		User: "1", Entrypoint: []string{"/a"}, Exposed: []string{"80", "81"}, Labels: map[string]string{"title": "a"},
		Copies: []Copy{{From: "build", Owner: "1:1", Sources: "/out/a", Target: "/a"}}, Programs: map[string]string{},
	}
	if !reflect.DeepEqual(stages["a"], want) || stages["build"].Programs["/out/a"] != "./cmd/a" {
		t.Errorf("got %+v and %+v", stages["build"], stages["a"])
	}
	for _, line := range []string{"CMD x", "COPY --link a b", "ENTRYPOINT /a", "FROM unnamed"} {
		if _, err := Parse(sample + line); err == nil || !strings.HasPrefix(err.Error(), "line 11: ") {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(sample)
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := Parse(text); err != nil && !strings.HasPrefix(err.Error(), "line ") {
			t.Errorf("the error names no line: %v", err)
		}
	})
}
