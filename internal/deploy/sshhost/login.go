package sshhost

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// Identity holds the user's SSH credentials.
type Identity struct {
	signers  []ssh.Signer
	tried    []string // descriptions of the credentials, for error messages
	password string
	agent    net.Conn
}

// Secrets holds the SSH secrets that do not come from key files.
type Secrets struct {
	Password   string                            // "" for none
	Passphrase func(file string) (string, error) // returns the passphrase of a key file
}

// NewIdentity loads the private keys in the named files. If none are named, it uses the keys of the
// SSH agent at socket and the default key files, which the argument usual lists. It skips default
// files that are missing or have a passphrase.
func NewIdentity(named []string, socket string, usual []string, secrets Secrets) (*Identity, error) {
	id := &Identity{password: secrets.Password}
	for _, file := range named {
		signer, err := readKey(file, secrets.Passphrase)
		if err != nil {
			return nil, err
		}
		id.add(signer, "the key "+file)
	}
	if len(named) == 0 {
		id.addAgentKeys(socket)
		for _, file := range usual {
			if signer, err := readKey(file, nil); err == nil {
				id.add(signer, "the key "+file)
			}
		}
	}
	if id.password != "" {
		id.tried = append(id.tried, "a password")
	}
	return id, nil
}

// Close closes the connection to the SSH agent.
func (id *Identity) Close() {
	if id.agent != nil {
		id.agent.Close()
	}
}

func (id *Identity) add(signer ssh.Signer, name string) {
	id.signers, id.tried = append(id.signers, signer), append(id.tried, name)
}

// addAgentKeys adds the keys of the SSH agent. An agent that does not respond is ignored.
func (id *Identity) addAgentKeys(socket string) {
	if socket == "" {
		return
	}
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return
	}
	signers, err := agent.NewClient(conn).Signers()
	if err != nil || len(signers) == 0 {
		conn.Close()
		return
	}
	id.agent = conn
	id.signers = append(id.signers, signers...)
	id.tried = append(id.tried, fmt.Sprintf("the SSH agent's keys (%d)", len(signers)))
}

// maxKeyFile is the maximum size of a private key's file, in bytes.
const maxKeyFile = 1 << 20

// readKey reads a private key. If the key is encrypted and passphrase is nil, it returns an error.
func readKey(file string, passphrase func(string) (string, error)) (ssh.Signer, error) {
	text, err := fsutil.ReadLimited(file, maxKeyFile)
	if err != nil {
		return nil, fmt.Errorf("read key: %w", err)
	}
	signer, err := ssh.ParsePrivateKey(text)
	if _, encrypted := errors.AsType[*ssh.PassphraseMissingError](err); encrypted && passphrase != nil {
		phrase, err := passphrase(file)
		if err != nil {
			return nil, err
		}
		if signer, err = ssh.ParsePrivateKeyWithPassphrase(text, []byte(phrase)); err != nil {
			return nil, fmt.Errorf("decrypt key %s: %w", file, err)
		}
		return signer, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s does not contain a valid SSH private key: %w", file, err)
	}
	return signer, nil
}

// methods returns the authentication methods in the order in which they are tried.
func (id *Identity) methods() []ssh.AuthMethod {
	methods := []ssh.AuthMethod{ssh.PublicKeys(id.signers...)}
	if id.password == "" {
		return methods
	}
	return append(methods, ssh.Password(id.password), ssh.KeyboardInteractive(func(_, _ string, questions []string, echo []bool) ([]string, error) {
		answers := make([]string, len(questions))
		for i := range questions {
			if echo[i] {
				return nil, fmt.Errorf("the host prompted for %q, but only password prompts are supported", questions[i])
			}
			answers[i] = id.password
		}
		return answers, nil
	}))
}

// describe lists the credentials that were offered to a host, for an error message.
func (id *Identity) describe() string {
	if len(id.tried) == 0 {
		return "no key or password was available"
	}
	return "tried " + strings.Join(id.tried, ", ")
}
