package checkpoint

import (
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// FragileDisk is a disk whose power can fail: it keeps account of what is durable. Nobody waits for the real one.
type FragileDisk struct {
	before func() error
	lies   bool
	mu     sync.Mutex
	root   inode
}

// inode is a file or a directory.
type inode struct {
	content []byte // of a file, when it was synced: nobody writes to one after that
	synced  bool
	entries map[string]*inode // of a directory; nil in a file
	durable map[string]*inode // the entries when the directory was synced last
}

// NewFragileDisk announces each call to the operating system, as FaultyDir does. A disk that lies
// says of files that they are durable, and none is.
func NewFragileDisk(lies bool, before func() error) *FragileDisk {
	return &FragileDisk{before: before, lies: lies}
}

// Dir returns a store in a directory of the disk.
func (d *FragileDisk) Dir(root string) (*Dir, error) { return newDir(root, d) }

// SlowDir is Dir on a disk where the fsync of a file takes effect after one delay, and that of a
// directory after another. Unless links is true, files from outside the store must be copied.
func (d *FragileDisk) SlowDir(root string, file, folder time.Duration, links bool) (*Dir, error) {
	return newDir(root, slow{d, root, file, folder, links})
}

type slow struct {
	disk
	root         string
	file, folder time.Duration
	links        bool
}

func (s slow) sync(f *os.File) error {
	time.Sleep(s.file)
	return s.disk.sync(f)
}

func (s slow) syncFolder(path string) error {
	time.Sleep(s.folder)
	return s.disk.syncFolder(path)
}

func (s slow) link(from, to string) error {
	if !s.links && !strings.HasPrefix(from, s.root) {
		return syscall.EXDEV
	}
	return s.disk.link(from, to)
}

// Lose copies the files of folder that would survive a power loss to a new directory. Those are all
// durable data and, unless chance is nil, some of the rest. Call it from the before hook, or while
// the disk is idle.
func (d *FragileDisk) Lose(folder, to string, chance *rand.Rand) error {
	from := d.at(folder)
	if from.entries == nil { // nothing was made in it yet
		from.entries = map[string]*inode{}
	}
	return from.lose(to, chance)
}

func (n *inode) lose(to string, chance *rand.Rand) error {
	if n.entries == nil {
		return os.WriteFile(to, n.left(chance), 0o644)
	}
	err := os.Mkdir(to, 0o755)
	names := map[string]*inode{}
	maps.Copy(names, n.durable)
	maps.Copy(names, n.entries)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		left := n.durable[name]
		if chance != nil && chance.IntN(2) == 0 {
			left = n.entries[name]
		}
		if left != nil {
			err = errors.Join(err, left.lose(filepath.Join(to, name), chance))
		}
	}
	return err
}

// left is what a power loss leaves of a file: where it was not synced it may be shorter, and what
// was not written of it reads as zeros.
func (n *inode) left(chance *rand.Rand) []byte {
	if n.synced {
		return n.content
	}
	if chance == nil {
		return nil
	}
	content := slices.Clone(n.content)
	switch chance.IntN(4) {
	case 0:
		content = content[:chance.IntN(len(content)+1)]
	case 1:
		const page = 64 // as small as the files
		for written := range slices.Chunk(content, page) {
			if chance.IntN(2) == 0 {
				clear(written)
			}
		}
	}
	return content
}

// at returns the inode of a path. A path that was not created through d, such as a test's
// directory, is assumed to exist already.
func (d *FragileDisk) at(path string) *inode {
	n := &d.root
	for name := range strings.SplitSeq(strings.Trim(path, "/"), "/") {
		next := n.entries[name]
		if next == nil {
			next = new(inode)
			n.put(name, next)
		}
		n = next
	}
	return n
}

func (n *inode) put(name string, entry *inode) {
	if n.entries == nil {
		n.entries = map[string]*inode{}
	}
	n.entries[name] = entry
}

func (d *FragileDisk) put(path string, entry *inode) {
	d.at(filepath.Dir(path)).put(filepath.Base(path), entry)
}

// do announces a call, makes it, and notes what it has changed.
func (d *FragileDisk) do(call func() error, note func()) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.before(); err != nil {
		return err
	}
	if err := call(); err != nil {
		return err
	}
	note()
	return nil
}

func (d *FragileDisk) create(path string) (*os.File, error) {
	var f *os.File
	err := d.do(func() (err error) {
		f, err = system{}.create(path)
		return err
	}, func() { d.put(path, new(inode)) })
	return f, err
}

func (d *FragileDisk) sync(f *os.File) error {
	var content []byte
	return d.do(func() (err error) {
		content, err = os.ReadFile(f.Name())
		return err
	}, func() { *d.at(f.Name()) = inode{content: content, synced: !d.lies} })
}

func (d *FragileDisk) link(from, to string) error {
	return d.do(func() error { return system{}.link(from, to) }, func() { d.put(to, d.at(from)) })
}

func (d *FragileDisk) mkdir(path string) error {
	return d.do(func() error { return system{}.mkdir(path) }, func() { d.put(path, &inode{entries: map[string]*inode{}}) })
}

func (d *FragileDisk) remove(path string) error {
	return d.do(func() error { return system{}.remove(path) }, func() {
		delete(d.at(filepath.Dir(path)).entries, filepath.Base(path))
	})
}

func (d *FragileDisk) syncFolder(path string) error {
	return d.do(func() error {
		_, err := os.Stat(path)
		return err
	}, func() {
		folder := d.at(path)
		folder.durable = maps.Clone(folder.entries)
	})
}
