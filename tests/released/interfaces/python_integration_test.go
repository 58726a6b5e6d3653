//go:build integration

package interfaces

import (
	"path/filepath"
	"testing"
)

func TestThePythonSDKIsKept(t *testing.T) {
	requireKept(t, pythonFile, observePython(t, root))
}

// observePython collects the names of the Python SDK in a source tree.
func observePython(t *testing.T, dir string) surface {
	sdk := filepath.Join(dir, "sdk/python")
	watchFiles(t, sdk)
	watchFiles(t, testdata)
	s := surface{}
	for _, name := range lines(string(output(t, "python3", "-B", filepath.Join(testdata, "sdk_names.py"), sdk))) {
		s.add("Python %s", name)
	}
	return s
}
