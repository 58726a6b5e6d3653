package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	contents   = "docs/README.md"
	repository = "https://github.com/weirstream/weir/blob/main/"
)

var (
	// listedPage matches a list item that begins with a link, and captures its title and its
	// target.
	listedPage = regexp.MustCompile(`^(?:-|\d+\.) \[(.+?)\]\((.+?)\)`)
	// titledCode matches the start of a code block with a title, and captures the fence and the
	// title.
	titledCode = regexp.MustCompile("(?m)^(```\\w+) title=\"(.+)\"$")
	// codeOrLink also matches code, so that brackets inside it are not taken for a link.
	codeOrLink = regexp.MustCompile("(?s)```.*?```|`[^`]*`|\\]\\([^)\\s]+\\)")
)

// book collects the input of mdBook from a source tree.
type book struct {
	tree fs.FS
	// pages has the paths of the pages in the manual, and summary is the text of SUMMARY.md.
	pages   []string
	summary strings.Builder
	// files has the content of each file to write, by its path.
	files map[string]string
	// problems may contain nil, which errors.Join drops.
	problems []error
}

// prepare returns the content of each input file of mdBook, or an error for each missing file.
func prepare(tree fs.FS) (map[string]string, error) {
	b := &book{tree: tree, files: map[string]string{}}
	b.readContents()
	b.files["SUMMARY.md"] = b.summary.String()
	for _, page := range b.pages {
		b.files[page] = b.convert(page)
	}
	return b.files, errors.Join(b.problems...)
}

func (b *book) read(name string) string {
	content, err := fs.ReadFile(b.tree, name)
	b.problems = append(b.problems, err)
	return string(content)
}

// readContents builds the list of pages and the summary from docs/README.md. Each "##" heading
// there becomes the title of a part. Each list item links to a page, or to a directory of pages.
func (b *book) readContents() {
	b.addPage("", "Weir", "README.md")
	b.addPage("", "Contents", contents)
	for line := range strings.Lines(b.read(contents)) {
		switch m := listedPage.FindStringSubmatch(line); {
		case strings.HasPrefix(line, "## "):
			b.summary.WriteString("\n" + line[1:] + "\n")
		case m == nil:
		case path.Ext(m[2]) == ".md":
			b.addPage("- ", m[1], path.Join("docs", m[2]))
		default:
			b.addDirectory(m[1], path.Join("docs", m[2]))
		}
	}
}

func (b *book) addPage(bullet, title, page string) {
	b.pages = append(b.pages, page)
	fmt.Fprintf(&b.summary, "%s[%s](%s)\n", bullet, title, page)
}

// addDirectory lists each page of dir under its first heading.
func (b *book) addDirectory(title, dir string) {
	fmt.Fprintf(&b.summary, "- [%s]()\n", title)
	pages, err := fs.Glob(b.tree, dir+"/*.md")
	b.problems = append(b.problems, err)
	for _, page := range pages {
		heading, _, _ := strings.Cut(b.read(page), "\n")
		b.addPage("  - ", strings.TrimPrefix(heading, "# "), page)
	}
}

// convert resolves the links of a page, and shows the file name of each code block above it.
func (b *book) convert(page string) string {
	text := codeOrLink.ReplaceAllStringFunc(b.read(page), func(match string) string {
		link, isLink := strings.CutPrefix(match, "](")
		if !isLink {
			return match
		}
		return "](" + b.resolve(page, strings.TrimSuffix(link, ")")) + ")"
	})
	return titledCode.ReplaceAllString(text, "**`$2`**\n\n$1")
}

// resolve returns the form that a link of the page has on the site. A link to a file of the source
// code or to a directory leads to the repository. A picture or another file below docs is copied
// into the book. A missing target is a problem, and so is a page below docs that the contents do
// not list.
func (b *book) resolve(page, link string) string {
	file, _, _ := strings.Cut(link, "#")
	target := path.Join(path.Dir(page), file)
	// A link within the page, to another site, or to a page that the site has works as it is.
	if file == "" || strings.Contains(file, "://") || slices.Contains(b.pages, target) {
		return link
	}

	_, err := fs.Stat(b.tree, target)
	switch {
	case err != nil:
		b.problems = append(b.problems, fmt.Errorf("%s: broken link: %w", page, err))
	case path.Ext(target) == ".svg":
		b.files[target] = b.read(target)
	case !strings.HasPrefix(target, "docs/") || path.Ext(target) == "":
		return repository + target + strings.TrimPrefix(link, file)
	case path.Ext(target) == ".md":
		b.problems = append(b.problems, fmt.Errorf("%s links to %s: list that page in %s", page, target, contents))
	default:
		b.files[target] = b.read(target)
	}
	return link
}
