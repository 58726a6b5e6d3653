package main

import (
	"maps"
	"strings"
	"testing"
	"testing/fstest"
)

const listing = "## Start\n1. [A](a.md)\n- [Why](why)\n"

func treeWith(page string) fstest.MapFS {
	return fstest.MapFS{
		"README.md": {}, "main.go": {}, "docs/unlisted.md": {}, "docs/p.svg": {Data: []byte("<svg/>")},
		contents: {Data: []byte(listing)}, "docs/a.md": {Data: []byte(page)}, "docs/why/1.md": {Data: []byte("# One\n")},
	}
}

func TestPagesAreListedAndConverted(t *testing.T) {
	const unchanged = "[b](why/1.md#one) [c](#c) ![p](p.svg) `x[0](y)` [d](https://example.com)\n"
	got, err := prepare(treeWith(unchanged + "[`e`](../main.go#L1)\n```go title=\"f.go\"\nf[T](x)\n```\n"))
	want := map[string]string{
		"README.md": "", "docs/p.svg": "<svg/>", "docs/why/1.md": "# One\n",
		contents:    strings.Replace(listing, "(why)", "("+repository+"docs/why)", 1),
		"docs/a.md": unchanged + "[`e`](" + repository + "main.go#L1)\n**`f.go`**\n\n```go\nf[T](x)\n```\n",
		"SUMMARY.md": "[Weir](README.md)\n[Contents](docs/README.md)\n\n# Start\n\n" +
			"- [A](docs/a.md)\n- [Why]()\n  - [One](docs/why/1.md)\n",
	}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("got %q, want %q: %v", got, want, err)
	}
}

func TestMissingTargetsAreReported(t *testing.T) {
	for _, target := range []string{"absent.md", "../absent.go", "absent.svg", "unlisted.md"} {
		_, err := prepare(treeWith("[x](" + target + ")"))
		if err == nil || !strings.Contains(err.Error(), strings.TrimPrefix(target, "../")) {
			t.Errorf("a link to %s gives the error %v", target, err)
		}
	}
}

func TestAPictureOutsideTheManualIsCopied(t *testing.T) {
	tree := treeWith("![plot](../plot.svg)")
	tree["plot.svg"] = &fstest.MapFile{Data: []byte("<svg/>")}

	if got, err := prepare(tree); err != nil || got["plot.svg"] != "<svg/>" {
		t.Errorf("the picture is %q: %v", got["plot.svg"], err)
	}
}
