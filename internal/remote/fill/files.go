package fill

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/rowfile"
)

// maxFiles limits the files of one input.
const maxFiles = 1_000_000

// Files is a local file, or the files below a directory.
type Files struct {
	Path   string
	Layout rowfile.Layout
	// Levels are the columns whose values are in the paths, as directories NAME=VALUE.
	Levels []string
}

// describe writes a part of the text from which the name of the topic is derived.
func (f *Files) describe(w io.Writer) {
	l := &f.Layout
	fmt.Fprintf(w, " path %q %q csv %q %q %t %t %t",
		f.Path, f.Levels, l.Separator, l.Null, l.Comments, l.Unquoted, l.SkipsFirst)
	for _, c := range l.Columns {
		fmt.Fprintf(w, " %q %t", c.Name, c.IsText)
	}
}

func (f *Files) each(visit func(rowfile.Row) error) error {
	paths, err := appendFiles(nil, f.Path)
	if err != nil {
		return fmt.Errorf("the path cannot be read: %w", err)
	}

	for _, path := range paths {
		if err := f.eachIn(path, visit); err != nil {
			return err
		}
	}
	return nil
}

func (f *Files) eachIn(path string, visit func(rowfile.Row) error) error {
	var members []string
	for _, name := range f.Levels {
		member, err := levelMember(path, name)
		if err != nil {
			return err
		}
		members = append(members, member)
	}

	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()

	rows := f.Layout.NewReader(path, file)
	for {
		r, err := rows.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}

		r.File = path
		for _, member := range members {
			r.Value = rowfile.WithMember(r.Value, member)
		}
		if err := visit(r); err != nil {
			return err
		}
	}
}

// appendFiles appends a file, or the visible files below a directory in the order of their names.
func appendFiles(paths []string, path string) ([]string, error) {
	switch info, err := os.Stat(path); {
	case err != nil:
		return nil, err
	case len(paths) == maxFiles:
		return nil, fmt.Errorf("it has more than %d files; name a directory below it", maxFiles)
	case info.Mode().IsRegular():
		return append(paths, path), nil
	case !info.IsDir():
		return nil, fmt.Errorf("%s is no regular file; read a stream with weir sql --input or weir produce", path)
	}

	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	for _, entry := range slices.DeleteFunc(entries, isHidden) {
		if paths, err = appendFiles(paths, filepath.Join(path, entry.Name())); err != nil {
			return nil, err
		}
	}
	return paths, nil
}

func isHidden(entry fs.DirEntry) bool { return strings.ContainsAny(entry.Name()[:1], "._") }

// levelMember returns the directory NAME=VALUE of a path as the member of a JSON object.
func levelMember(path, name string) (string, error) {
	for _, dir := range slices.Backward(strings.Split(filepath.ToSlash(filepath.Dir(path)), "/")) {
		escaped, ok := strings.CutPrefix(dir, name+"=")
		value, err := url.PathUnescape(escaped)
		if !ok || err != nil {
			continue
		}

		member := append(lazyjson.AppendQuoted(nil, []byte(name)), ':')
		if escaped == "__HIVE_DEFAULT_PARTITION__" || escaped == "__DEFAULT_PARTITION__" {
			return string(member) + "null", nil
		}
		return string(lazyjson.AppendQuoted(member, []byte(value))), nil
	}
	return "", fmt.Errorf("%s is in no directory %s=VALUE; move the file, or remove PARTITIONED BY", path, name)
}
