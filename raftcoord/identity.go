package raftcoord

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/hashicorp/raft"
)

const identityFile = "identity.json"

// identity says what a disk belongs to. It is written before anything else and lives as long as the disk.
type identity struct {
	Version  int    `json:"version"`
	Job      string `json:"job"`
	Instance string `json:"instance"`
	// Incarnation is a random ID, generated when the disk was empty.
	Incarnation string `json:"incarnation"`
	// Cluster is the ID of the instance's cluster. It is empty until the instance has formed or found
	// one.
	Cluster string `json:"cluster,omitempty"`
	// Begun is true once Raft has written to its log. An empty log then means that the log and the
	// votes were lost.
	Begun bool `json:"begun,omitempty"`
	// New is true until this server sees itself in a committed configuration. A non-empty log does
	// not prove membership, because the entries may come from a leader that was deposed before the
	// join was committed.
	New bool `json:"new,omitempty"`
}

var (
	errForeignDisk = errors.New("the Raft directory belongs to another instance")
	errInstanceID  = errors.New("an instance id has 1 to 200 letters, digits, dots, dashes and underscores")
)

func newIdentity(job, instance string) identity {
	return identity{Version: format, Job: job, Instance: instance, Incarnation: newID(), New: true}
}

// newID returns a random unique ID.
func newID() string {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// server is the id that this disk has for Raft.
func (i identity) server() raft.ServerID {
	return raft.ServerID(i.Instance + "/" + i.Incarnation)
}

// validInstance rejects IDs that would be ambiguous in a serverAddress.
func validInstance(id string) error {
	if !isName(id) {
		return fmt.Errorf("%q: %w", id, errInstanceID)
	}
	return nil
}

var namePattern = regexp.MustCompile(`^[A-Za-z0-9._-]{1,200}$`)

// isName reports whether text has 1 to 200 letters, digits, dots, dashes and underscores.
func isName(text string) bool { return namePattern.MatchString(text) }

// instanceOf returns the instance of a server.
func instanceOf(id raft.ServerID) string {
	instance, _, _ := strings.Cut(string(id), "/")
	return instance
}

// serverAddress returns the address that Raft stores. It includes the server ID, because another
// server may later listen on the same host and port.
func serverAddress(id raft.ServerID, hostPort string) raft.ServerAddress {
	return raft.ServerAddress(string(id) + "@" + hostPort)
}

func splitAddress(a raft.ServerAddress) (id raft.ServerID, hostPort string) {
	server, hostPort, _ := strings.Cut(string(a), "@")
	return raft.ServerID(server), hostPort
}

// readIdentity returns the identity of dir; found is false where there is none.
func readIdentity(dir, job, instance string) (i identity, found bool, err error) {
	path := filepath.Join(dir, identityFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return identity{}, false, nil
	}
	if err != nil {
		return identity{}, false, err
	}
	if err := strict(data, maxCommand, &i); err != nil {
		return identity{}, false, fmt.Errorf("%s: %w", path, err)
	}
	switch {
	case i.Version != format:
		return i, true, fmt.Errorf("%s has version %d: %w", path, i.Version, ErrFormat)
	case i.Job != job || i.Instance != instance:
		return i, true, fmt.Errorf("%w: %s is that of instance %q of job %q, this is instance %q of job %q: "+
			"give each its own directory",
			errForeignDisk, dir, i.Instance, i.Job, instance, job)
	case i.Incarnation == "":
		return i, true, fmt.Errorf("%s has no incarnation: %w", path, ErrFormat)
	}
	return i, true, nil
}

// write replaces the identity of dir, durably.
func (i identity) write(dir string) error {
	data, err := json.Marshal(i)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, identityFile)
	if err := writeFile(path+".new", data); err != nil {
		return fmt.Errorf("identity of the instance: %w", err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		return fmt.Errorf("identity of the instance: %w", err)
	}
	return syncDir(dir)
}

func writeFile(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if _, err := f.Write(data); err != nil {
		return errors.Join(err, f.Close())
	}
	return errors.Join(f.Sync(), f.Close())
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
