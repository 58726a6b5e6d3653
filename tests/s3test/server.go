package s3test

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/instance"
	"github.com/weirstream/weir/tests/ports"
)

// What a client needs besides the URL.
const (
	Bucket    = "weir"
	AccessKey = "weir-tests"
	SecretKey = "not-a-secret"
	Region    = "us-east-1"
)

// Server is a running server with an empty bucket. It ends with the test.
type Server struct {
	// URL is its address.
	URL string
	// Dir is the directory that holds the bucket.
	Dir string
}

// startTime is the startup timeout, which allows for a busy machine.
const startTime = 30 * time.Second

// Start starts a server. The first call on a machine installs versitygw.
func Start(t testing.TB) *Server {
	t.Helper()
	install := exec.Command(testrun.File("tests/s3test/versitygw.sh"))
	install.Stderr = os.Stderr
	program, err := install.Output()
	if err != nil {
		t.Fatalf("versitygw.sh: %v", err)
	}
	dir, address := t.TempDir(), ports.Free(t) // the file system must have extended attributes
	s := &Server{URL: "http://" + address, Dir: filepath.Join(dir, "files", Bucket)}
	if err := os.MkdirAll(s.Dir, 0o755); err != nil {
		t.Fatal(err)
	}
	server, err := instance.New(filepath.Join(dir, "log"), []string{
		"ROOT_ACCESS_KEY=" + AccessKey, "ROOT_SECRET_KEY=" + SecretKey,
	},
		strings.TrimSpace(string(program)), "--port", address, "--region", Region, "--health", "/health",
		"--keep-alive", "--quiet",
		"posix", filepath.Dir(s.Dir))
	if err != nil {
		t.Fatal(err)
	}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Kill()
		if t.Failed() {
			t.Logf("the S3 server says at last:\n%s", server.LastLines())
		}
		_ = server.Close()
	})
	s.await(t)
	return s
}

// Objects returns the names of all objects on the server's disk, including the leftovers of
// uploads.
func (s *Server) Objects(t testing.TB) (names []string) {
	t.Helper()
	err := filepath.WalkDir(s.Dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		name, err := filepath.Rel(s.Dir, path)
		names = append(names, filepath.ToSlash(name))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// await waits until the server answers its health check, for at most startTime.
func (s *Server) await(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), startTime)
	defer cancel()
	for {
		err := healthy(ctx, s.URL+"/health")
		if err == nil {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("the S3 server does not come up: %v", err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// healthy returns nil if a GET of url gives the status 200. It leaves no connection open.
func healthy(ctx context.Context, url string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	r.Close = true
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if _, err := io.Copy(io.Discard, answer.Body); err != nil {
		return err
	}
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %s", url, answer.Status)
	}
	return nil
}
