//go:build deploy && linux

package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/programs"
)

// These names and addresses are those of tests/kube/cluster.sh.
const (
	apiServer  = "https://10.77.0.1:6443"
	nameServer = "10.77.0.1:53"
	broker     = "kafka.test:9092"

	weirImage     = "localhost/weir:new"
	releasedImage = "localhost/weir:released"
)

var nodes = []string{"node-1", "node-2", "node-3"}

// cluster is a Kubernetes cluster in namespaces of its own. The test stays outside of them.
type cluster struct {
	dir string
	// network is the cluster's network namespace.
	network *os.File
	// api and token reach the API server.
	api   *http.Client
	token string
}

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

// write creates a file in a new directory, and returns its path.
func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	return string(must(os.ReadFile(filepath.Join(path...)))(t))
}

func startCluster(t *testing.T) *cluster {
	c := &cluster{dir: filepath.Join(t.TempDir(), "cluster")}
	guard := c.script("guard")
	alive := must(guard.StdinPipe())(t)
	if err := guard.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		alive.Close()
		if err := guard.Wait(); err != nil {
			t.Errorf("stopping the cluster: %v", err)
		}
	})
	programs.Output(t, c.script("start"))

	pid := strings.TrimSpace(programs.Output(t, c.script("pid")))
	c.network = must(os.Open("/proc/" + pid + "/ns/net"))(t)
	t.Cleanup(func() { c.network.Close() })
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(read(t, c.dir, "pki/crt")))
	c.api = &http.Client{Transport: &http.Transport{DialContext: c.dial, TLSClientConfig: &tls.Config{RootCAs: roots}}}
	c.token, _, _ = strings.Cut(read(t, c.dir, "pki/tokens"), ",")
	return c
}

// script prepares a command of cluster.sh.
func (c *cluster) script(args ...string) *exec.Cmd {
	cmd := exec.Command(testrun.File("tests/kube/cluster.sh"), args...)
	cmd.Env = append(os.Environ(), "WEIR_KUBE_DIR="+c.dir)
	return cmd
}

// dial connects as a client in the cluster would, with the cluster's DNS and without a cache.
func (c *cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if net.ParseIP(host) == nil {
		resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return c.dialIP(ctx, network, nameServer)
		}}
		found, err := resolver.LookupIP(ctx, "ip4", host+".")
		if err != nil {
			return nil, err
		}
		host = found[0].String()
	}
	return c.dialIP(ctx, network, net.JoinHostPort(host, port))
}

// dialIP creates the socket on a thread in the cluster's network namespace.
func (c *cluster) dialIP(ctx context.Context, network, address string) (net.Conn, error) {
	var conn net.Conn
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // without an unlock, the thread ends with the goroutine
		if err = unix.Setns(int(c.network.Fd()), unix.CLONE_NEWNET); err == nil {
			conn, err = new(net.Dialer).DialContext(ctx, network, address)
		}
	}()
	<-done
	return conn, err
}

// client returns a plain HTTP client in the cluster.
func (c *cluster) client(keepAlive bool) *http.Client {
	return &http.Client{Timeout: slowRead, Transport: &http.Transport{DialContext: c.dial, DisableKeepAlives: !keepAlive}}
}

// call sends a request to the API server, and decodes the response into result unless that is nil.
func (c *cluster) call(method, path, body string, result any) error {
	return send(c.api, method, apiServer+path, c.token, body, result)
}

// send decodes the response into result unless that is nil. It fails unless the status is 2xx.
func send(client *http.Client, method, url, token, body string, result any) error {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %s: %s", method, url, response.Status, text)
	}
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(text, result)
}
