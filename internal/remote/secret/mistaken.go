package secret

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// A user may give a secret itself where the path of its file is expected. No form tells a password
// from a path, so a message has such a value only if the file system shows that it is a path.

// IsPath reports whether a value names an existing file, or one in an existing directory. The
// working directory and the root do not count, because most passwords would be names in them.
func IsPath(value string) bool {
	if _, err := os.Lstat(value); err == nil {
		return true
	}
	dir := filepath.Dir(value)
	info, err := os.Stat(dir)
	return err == nil && info.IsDir() && dir != "." && dir != "/"
}

// HidePath returns err, or only its cause if err quotes a path that may be a secret; see IsPath.
func HidePath(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && !IsPath(failed.Path) {
		return fmt.Errorf("%w, expected the path of a file; the value is not shown, because it may be a secret", failed.Err)
	}
	return err
}

// HideAWSFiles returns a message of an AWS client without the values of the variables that should
// name the file of a token, unless they do. Those clients quote the path in the text of their errors.
func HideAWSFiles(message string) string {
	for _, name := range []string{"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"} {
		if value := os.Getenv(name); value != "" && !IsPath(value) {
			message = strings.ReplaceAll(message, value, "$"+name)
		}
	}
	return message
}
