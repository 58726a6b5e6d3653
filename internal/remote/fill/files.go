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
	Path string
	// Layout tells how the rows are written in each file.
	Layout rowfile.Layout
	// Levels are the columns whose values are in the paths, as directories NAME=VALUE.
	Levels []string
}

// describe writes the settings of f for Input.Topic, which hashes them into the name of a topic. The
// text must therefore never change.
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

// eachIn visits the rows of one file. It adds the columns of f.Levels to each row, with the values
// that the file's path has.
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

// isHidden reports whether a name begins with a dot or an underscore. By Hive's convention such
// entries, for example _SUCCESS, hold no rows.
func isHidden(entry fs.DirEntry) bool { return strings.ContainsAny(entry.Name()[:1], "._") }

// levelMember finds the innermost directory NAME=VALUE in a path, and returns it as the member
// "NAME":"VALUE" of a JSON object. The names that Hive and Flink give a null partition value become
// null.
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
