package storedir

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// digestList is the file in a local copy that lists the digests of its files, as of their upload or
// download. With it, a restart need not read the whole state.
//
// A restore trusts a listed digest if the file has the same inode, size and modification time, and
// the machine has not rebooted. Without a reboot, no write can have been lost, because the kernel's
// page cache outlives even a killed process. Any other file is read, and its digest is verified.
//
// The list cannot reveal disk corruption. The checksums of Pebble's blocks and of the deltas do, on
// every read. After a mismatch no file is trusted (see MarkSuspect).
const digestList = "digests"

// localFiles are the files of checkpoints that earlier processes left in the directory of a store.
type localFiles struct {
	// listed has the paths of the files whose digest is known, by digest. named has the paths of
	// the others, by file name without the directory.
	listed map[string]string
	named  map[string][]string
}

// localFilesIn scans the local copies in dir. trust says whether to believe their digest lists. It
// ignores read errors, which only leave fewer files to reuse.
func localFilesIn(dir string, trust bool) localFiles {
	l := localFiles{listed: map[string]string{}, named: map[string][]string{}}
	copies, _ := copies(dir)
	for _, n := range copies {
		l.add(LocalCopy(dir, n), trust)
	}
	return l
}

// add records the immutable files of the local copy in dir. With trust, a file that matches its
// line in a digest list is recorded by that digest. Any other is recorded by name.
func (l *localFiles) add(dir string, trust bool) {
	digests := map[string]string{}
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		// WalkDir visits a directory before its files, so their digests are known in time.
		if err == nil && e.IsDir() && trust {
			readDigests(filepath.Join(path, digestList), digests)
		}
		if err != nil || !layout.Immutable(path) {
			return nil //nolint:nilerr // an unreadable file is just not reused
		}
		if info, err := e.Info(); err == nil && digests[FileIdentity(info)] != "" {
			l.listed[digests[FileIdentity(info)]] = path
		} else {
			l.named[filepath.Base(path)] = append(l.named[filepath.Base(path)], path)
		}
		return nil
	})
}

// link creates path as a hard link to a local file with the content of blob, and reports in done
// whether it could. read is true if it had to read that file to verify the digest. name is the
// blob's file name in its handle.
func (l *localFiles) link(ctx context.Context, blob record.Blob, name, path string) (done, read bool) {
	if known, ok := l.listed[blob.Digest]; ok && os.Link(known, path) == nil {
		return true, false
	}
	for _, c := range l.named[filepath.Base(name)] {
		if same, err := hasContent(ctx, c, blob); err == nil && same {
			return os.Link(c, path) == nil, true
		}
	}
	return false, false
}

// hasContent reports whether the file at path has the size and the digest of blob.
func hasContent(ctx context.Context, path string, blob record.Blob) (bool, error) {
	info, err := os.Stat(path)
	if err != nil || info.Size() != blob.Size {
		return false, err
	}
	f, err := os.Open(path)
	if err != nil {
		return false, err
	}
	sum := digest.New()
	_, err = io.Copy(diskio.WithContext(ctx, sum), f)
	return digest.Hex(sum) == blob.Digest, errors.Join(err, f.Close())
}

// FileIdentity returns a string that stays the same while nobody writes to the file and the machine
// is not rebooted. It is empty if the system does not provide an inode.
func FileIdentity(info fs.FileInfo) string {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return ""
	}
	return fmt.Sprintf("%d:%d:%d:%d", stat.Dev, stat.Ino, info.Size(), info.ModTime().UnixNano())
}

// BootID identifies the current boot of the machine. It is empty if the system does not provide
// one.
func BootID() string {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return string(bytes.TrimSpace(id))
}

// readDigests adds the list at path to digests, keyed by FileIdentity. It skips truncated lines,
// and lines from before the last reboot.
func readDigests(path string, digests map[string]string) {
	started := BootID()
	content, err := os.ReadFile(path)
	if err != nil || started == "" {
		return
	}
	lines := bufio.NewScanner(bytes.NewReader(content))
	for lines.Scan() {
		// A line has three fields: the FileIdentity, the digest and the BootID.
		if f := strings.Fields(lines.Text()); len(f) == 3 && f[2] == started {
			digests[f[0]] = f[1]
		}
	}
}

// ListDigests adds files of the local copy in dir to its digest list. A failure is ignored: the
// next restore then reads those files.
func ListDigests(dir string, files []string, blobs []record.Blob) {
	started := BootID()
	if started == "" || len(files) == 0 {
		return
	}
	var lines strings.Builder
	for i, file := range files {
		// Only immutable files are ever reused. A file of another size cannot have this digest.
		if info, err := os.Stat(filepath.Join(dir, file)); err == nil && layout.Immutable(file) &&
			info.Size() == blobs[i].Size {
			fmt.Fprintln(&lines, FileIdentity(info), blobs[i].Digest, started)
		}
	}
	f, err := os.OpenFile(filepath.Join(dir, digestList), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return
	}
	_, _ = f.WriteString(lines.String())
	_ = f.Close()
}

// suspectMarker is a file in a store's directory. It records that a read found corruption.
const suspectMarker = "doubtful"

// MarkSuspect makes the next restore in dir verify the digests of all files, local or in the
// checkpoint store. Here and below, an empty dir means a store in memory without a directory.
func MarkSuspect(dir string, cause error) {
	if dir != "" {
		_ = os.WriteFile(filepath.Join(dir, suspectMarker), []byte(cause.Error()+"\n"), 0o644)
	}
}

// IsSuspect reports whether MarkSuspect was called for dir.
func IsSuspect(dir string) bool {
	if dir == "" {
		return false
	}
	_, err := os.Stat(filepath.Join(dir, suspectMarker))
	return err == nil
}

// ClearSuspect undoes MarkSuspect, after a restore that verified all digests.
func ClearSuspect(dir string) error {
	if dir == "" {
		return nil
	}
	return diskio.Remove(filepath.Join(dir, suspectMarker))
}
