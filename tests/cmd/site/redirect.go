package main

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// movedTo matches a page that only leads to its new place, and captures the target without ".md".
var movedTo = regexp.MustCompile(`^# .*\n\nThis page has moved to \[.+?\]\((.+?)\.md\)`)

// redirectPage is the HTML of a moved page, with %s for the new address. Its script keeps the
// #fragment of the URL, which a plain link would lose.
const redirectPage = `<!DOCTYPE html>
<meta charset="utf-8">
<title>This page has moved</title>
<a href="%s">This page has moved.</a>
<script>location.replace(document.links[0].href + location.hash)</script>
`

// addRedirects adds an HTML file for each page that has moved. mdBook copies such files unchanged,
// so they appear neither in the navigation nor in the search.
func (b *book) addRedirects() {
	err := fs.WalkDir(b.tree, "docs", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".md" {
			return err
		}
		if m := movedTo.FindStringSubmatch(b.read(name)); m != nil {
			b.files[htmlName(name)] = fmt.Sprintf(redirectPage, m[1]+".html")
		}
		return nil
	})
	b.problems = append(b.problems, err)
}

// isRedirect reports whether addRedirects has added a file for the page.
func (b *book) isRedirect(page string) bool { return b.files[htmlName(page)] != "" }

func htmlName(page string) string { return strings.TrimSuffix(page, ".md") + ".html" }
