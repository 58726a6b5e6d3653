//go:build deploy && linux

package release

import (
	"archive/tar"
	"cmp"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/version"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/dockerfile"
	"github.com/weirstream/weir/tests/real/internal/packaging"
	"github.com/weirstream/weir/tests/tools"
)

// manifest has the fields of an OCI index, manifest and configuration that the test reads.
type manifest struct {
	Manifests []struct {
		Digest   string
		Platform struct{ OS, Architecture string }
	}
	Config struct {
		Digest, User    string
		Entrypoint, Env []string
		ExposedPorts    map[string]struct{}
		Labels          map[string]string
	}
}

func testImage(t *testing.T, built string) {
	crane, saved := tools.Path(t, "crane"), only(t, built, "weir_image_*.tar")
	run(t, crane, "validate", "--tarball", saved)
	if tags := run(t, "tar", "-xOf", saved, "manifest.json"); !strings.Contains(tags, `weir:`+version.Number+`"`) {
		t.Errorf("the image lacks the tag weir:%s: %s", version.Number, tags)
	}
	exported, root := filepath.Join(t.TempDir(), "root.tar"), publicDir(t)
	run(t, "sh", "-c", `"$0" export - "$1" <"$2"`, crane, exported, saved)
	run(t, "tar", "-xpf", exported, "-C", root)

	stages, err := dockerfile.Parse(string(read(t, testrun.File("deploy/compose/Dockerfile"))))
	must(t, err)
	compareConfiguration(t, configuration(t, filepath.Join(built, "image")), stages["weir"])
	compareFiles(t, headers(t, exported), stages["weir"])
	if !x509.NewCertPool().AppendCertsFromPEM(read(t, filepath.Join(root, "etc/ssl/certs/ca-certificates.crt"))) {
		t.Error("the image has no certificate authorities")
	}
	runDemoInside(t, root)
}

// configuration follows an OCI layout to the configuration of this platform's image.
func configuration(t *testing.T, layout string) manifest {
	decode := func(file string) (m manifest) {
		must(t, json.Unmarshal(read(t, filepath.Join(layout, file)), &m))
		return m
	}
	blob := func(digest string) manifest { return decode("blobs/" + strings.Replace(digest, ":", "/", 1)) }
	index := blob(decode("index.json").Manifests[0].Digest)
	if m := index.Manifests; len(m) != 1 || m[0].Platform.OS != "linux" || m[0].Platform.Architecture != runtime.GOARCH {
		t.Fatalf("the index has %+v", m)
	}
	return blob(blob(index.Manifests[0].Digest).Config.Digest)
}

func compareConfiguration(t *testing.T, image manifest, stage *dockerfile.Stage) {
	labels, ports := map[string]string{}, map[string]struct{}{}
	for key, value := range stage.Labels {
		labels[key] = strings.NewReplacer("${VERSION}", version.Number, "${COMMIT}", packaging.Commit).Replace(value)
	}
	for _, port := range stage.Exposed {
		ports[port+"/tcp"] = struct{}{}
	}
	if c := image.Config; c.User != stage.User || !slices.Equal(c.Entrypoint, stage.Entrypoint) ||
		!slices.Equal(c.Env, stage.Env) ||
		!maps.Equal(c.Labels, labels) || !maps.Equal(c.ExposedPorts, ports) {
		t.Errorf("the image has %+v,\nand the Dockerfile has %+v", c, stage)
	}
}

func compareFiles(t *testing.T, files map[string]*tar.Header, stage *dockerfile.Stage) {
	want := map[string]string{"/tmp": "0:0", "/var/lib/weir/checkpoints": stage.User, "/var/lib/weir/own": stage.User}
	for _, c := range stage.Copies {
		want[c.Target] = cmp.Or(c.Owner, "0:0")
	}
	delete(want, "/")
	for name, owner := range want {
		if h := files[name]; h == nil || fmt.Sprint(h.Uid, ":", h.Gid) != owner {
			t.Fatalf("%s must belong to %s: %+v", name, owner, h)
		}
	}
	for name, h := range files {
		if h.Typeflag != tar.TypeDir && want[name] == "" {
			t.Errorf("the Dockerfile lacks %s", name)
		}
	}
	if tmp, data := files["/tmp"].Mode, files["/var/lib/weir"].Mode; tmp != 0o1777 || data != 0o755 {
		t.Errorf("/tmp has mode %o, and /var/lib/weir %o", tmp, data)
	}
}

// headers returns the entries of a tar file by absolute path.
func headers(t *testing.T, file string) map[string]*tar.Header {
	f, err := os.Open(file)
	must(t, err)
	defer f.Close()
	found := map[string]*tar.Header{}
	for r := tar.NewReader(f); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return found
		}
		must(t, err)
		found[path.Join("/", h.Name)] = h
	}
}

// enter adds /proc and /dev/null, as a container runtime does, and starts the entry point. The
// mounts exist only in the namespace of unshare.
const enter = `mkdir -p "$0/proc" "$0/dev" && touch "$0/dev/null" && mount -t proc proc "$0/proc" &&
mount --bind /dev/null "$0/dev/null" && exec chroot --userspec=65532:65532 --groups= "$0" /weir "$@"`

// runDemoInside runs the demo with root as its file system. Without the privileges for that, it
// runs only the binary.
func runDemoInside(t *testing.T, root string) {
	inside := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(),
			"unshare", slices.Concat([]string{"--mount", "--pid", "--kill-child", "sh", "-c", enter, root}, args)...)
		cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
		return cmd
	}
	if out, err := inside("version").CombinedOutput(); err != nil {
		t.Logf("the demo runs outside the image, because chroot failed: %v: %s", err, out)
		runDemo(t, filepath.Join(root, "weir"))
		return
	}
	t.Logf("the demo runs inside the image as user %d", imageUser)
	judgeDemo(t, output(t, inside(demo...)))
}
