package sshhost

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

// KnownHosts verifies SSH host keys against known_hosts files.
type KnownHosts struct {
	file       string // the file to which new keys are appended
	extraFiles []string
	acceptNew  bool

	mu    sync.Mutex
	check ssh.HostKeyCallback
}

// ErrUnknownHost means that no known_hosts file has a key for the host.
var ErrUnknownHost = errors.New("unknown host")

// ErrChangedHost means that the host's key has changed, or that another machine is impersonating
// the host.
var ErrChangedHost = errors.New("the host key has changed, or another machine is impersonating the host")

// OpenKnownHosts reads host keys from file and from any additional files. Any of them may be
// missing. If acceptNew is set, the key of an unknown host is trusted and appended to file.
func OpenKnownHosts(file string, acceptNew bool, besides ...string) (*KnownHosts, error) {
	k := &KnownHosts{file: file, extraFiles: besides, acceptNew: acceptNew}
	return k, k.read()
}

// read loads the files. The caller must hold mu or have exclusive access.
func (k *KnownHosts) read() (err error) {
	var existing []string
	for _, name := range append([]string{k.file}, k.extraFiles...) {
		if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
			existing = append(existing, name)
		}
	}
	if k.check, err = knownhosts.New(existing...); err != nil {
		return fmt.Errorf("read known hosts: %w", err)
	}
	return nil
}

// verify is an ssh.HostKeyCallback. A host counts as new only if no key at all is known for it.
func (k *KnownHosts) verify(address string, from net.Addr, key ssh.PublicKey) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	err := k.check(address, from, key)
	var unknown *knownhosts.KeyError
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &unknown):
		return err // for example, a revoked key
	case len(unknown.Want) > 0:
		known := unknown.Want[0]
		return fmt.Errorf("%w: it presented %s, but %s:%d has %s", ErrChangedHost, ssh.FingerprintSHA256(key), known.Filename, known.Line, ssh.FingerprintSHA256(known.Key))
	case !k.acceptNew:
		return fmt.Errorf("%w: its key is %s %s; to trust it, connect once with ssh or use --accept-new", ErrUnknownHost, key.Type(), ssh.FingerprintSHA256(key))
	}
	return k.add(address, key)
}

// add appends a host key to the file and reloads the known hosts.
func (k *KnownHosts) add(address string, key ssh.PublicKey) error {
	if err := os.MkdirAll(filepath.Dir(k.file), 0o700); err != nil {
		return fmt.Errorf("save the new host key: %w", err)
	}
	f, err := os.OpenFile(k.file, os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o600)
	if err != nil {
		return fmt.Errorf("save the new host key: %w", err)
	}
	defer f.Close()
	line := knownhosts.Line([]string{knownhosts.Normalize(address)}, key) + "\n"
	if info, err := f.Stat(); err == nil && info.Size() > 0 {
		last := make([]byte, 1)
		if _, err := f.ReadAt(last, info.Size()-1); err == nil && last[0] != '\n' {
			line = "\n" + line
		}
	}
	if _, err := f.WriteString(line); err != nil {
		return fmt.Errorf("save the new host key: %w", err)
	}
	return k.read()
}

// algorithms returns the algorithms of a host's known keys, so that the host does not present a key
// of another type. It returns nil for an unknown host.
func (k *KnownHosts) algorithms(address string) (all []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	var known *knownhosts.KeyError
	if !errors.As(k.check(address, &net.TCPAddr{IP: net.IPv4zero}, noKey{}), &known) {
		return nil
	}
	for _, want := range known.Want {
		for _, name := range signatures(want) {
			if !slices.Contains(all, name) {
				all = append(all, name)
			}
		}
	}
	return all
}

// signatures returns the host key algorithms for a known key or, if it is a CA key, the certificate
// algorithms.
func signatures(known knownhosts.KnownKey) []string {
	text, err := os.ReadFile(known.Filename)
	lines := bytes.Split(text, []byte("\n"))
	signs := err == nil && known.Line <= len(lines) && bytes.HasPrefix(lines[known.Line-1], []byte("@cert-authority"))
	switch {
	case signs:
		return []string{ssh.CertAlgoED25519v01, ssh.CertAlgoECDSA256v01, ssh.CertAlgoECDSA384v01, ssh.CertAlgoECDSA521v01, ssh.CertAlgoRSASHA512v01, ssh.CertAlgoRSASHA256v01}
	case known.Key.Type() == ssh.KeyAlgoRSA:
		return []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256, ssh.KeyAlgoRSA}
	}
	return []string{known.Key.Type()}
}

// noKey is a placeholder ssh.PublicKey that matches no host.
type noKey struct{}

// Type implements ssh.PublicKey. It returns a nonexistent algorithm.
func (noKey) Type() string { return "none" }

// Marshal implements ssh.PublicKey.
func (noKey) Marshal() []byte { return []byte("none") }

// Verify implements ssh.PublicKey. It always fails.
func (noKey) Verify([]byte, *ssh.Signature) error {
	return errors.New("placeholder key cannot verify signatures")
}
