package docs

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// contentsPage is the navigation of the manual, in the repository and on the site.
const contentsPage = "docs/README.md"

// sectionDirectories has the directory for each section of contentsPage.
var sectionDirectories = map[string]string{
	"Start":                  "docs/start",
	"Write SQL":              "docs/sql",
	"Connectors":             "docs/connectors",
	"Operate":                "docs/operate",
	"Change and repair":      "docs/change",
	"YAML and your own code": "docs/yaml",
	"Reference":              "docs/reference",
	"Internals":              "docs/internals",
}

var listedPage = regexp.MustCompile(`^- \[(.+?)\]\((.+?)\)`)

// entry is a line of the navigation.
type entry struct {
	section, title string
	// target is a page or a directory of pages, relative to the root.
	target string
}

func navigation(t *testing.T) (entries []entry) {
	t.Helper()
	section := ""
	for _, line := range readPage(t, contentsPage).prose {
		if title, found := strings.CutPrefix(line, "## "); found {
			section = title
		}
		if m := listedPage.FindStringSubmatch(line); m != nil {
			entries = append(entries, entry{section: section, title: m[1], target: path.Join("docs", m[2])})
		}
	}
	if len(entries) == 0 {
		t.Fatalf("%s lists no pages", contentsPage)
	}
	return entries
}

// title returns the text of the first heading.
func (p page) title() string {
	for _, line := range p.prose {
		if m := heading.FindStringSubmatch(line); m != nil {
			return m[1]
		}
	}
	return ""
}

func TestTitlesMatchTheNavigation(t *testing.T) {
	for _, e := range navigation(t) {
		if path.Ext(e.target) != ".md" {
			continue
		}
		if title := readPage(t, e.target).title(); title != e.title {
			t.Errorf("%s has the title %q, but %s calls it %q", e.target, title, contentsPage, e.title)
		}
	}
}

// TestDirectoriesMatchTheSections leaves out pages such as the changelog, which lie outside docs.
func TestDirectoriesMatchTheSections(t *testing.T) {
	for _, e := range navigation(t) {
		want := sectionDirectories[e.section]
		if strings.HasPrefix(e.target, "docs/") && path.Dir(e.target) != want {
			t.Errorf("%s is listed under %q, whose directory is %q", e.target, e.section, want)
		}
	}
}

func TestEachPageIsInTheNavigation(t *testing.T) {
	entries := navigation(t)
	for _, p := range allPages(t) {
		if !strings.HasPrefix(p.name, "docs/") || p.name == contentsPage {
			continue
		}
		lists := func(e entry) bool { return e.target == p.name || e.target == path.Dir(p.name) }
		if !slices.ContainsFunc(entries, lists) {
			t.Errorf("%s does not list %s", contentsPage, p.name)
		}
	}
}
