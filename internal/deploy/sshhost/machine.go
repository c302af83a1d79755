package sshhost

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
)

const (
	connectTimeout    = 30 * time.Second // timeout for establishing the TCP connection
	loginTimeout      = 2 * time.Minute  // timeout for the whole login
	keepaliveInterval = 15 * time.Second // interval between keepalive requests
	keepaliveTimeout  = 2 * time.Minute  // the connection is closed if a keepalive takes this long
	maxOutput         = 1 << 20          // maximum number of bytes kept from stdout and from stderr
)

// Dialer opens SSH connections.
type Dialer struct {
	Identity *Identity
	Known    *KnownHosts
}

// Machine is an authenticated SSH connection to a host.
type Machine struct {
	client *ssh.Client
	ended  chan struct{}
}

// Dial connects and logs in to a host.
func (d *Dialer) Dial(ctx context.Context, user, host string, port int) (*Machine, error) {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	address := net.JoinHostPort(host, strconv.Itoa(port))
	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("log in: %w", err)
	}
	release := context.AfterFunc(ctx, func() { conn.Close() })
	c, channels, requests, err := ssh.NewClientConn(conn, address, &ssh.ClientConfig{
		User: user, Auth: d.Identity.methods(), HostKeyCallback: d.Known.verify, HostKeyAlgorithms: d.Known.algorithms(address),
	})
	if !release() && err == nil {
		err = errors.Join(context.Cause(ctx), c.Close())
	}
	if err != nil {
		conn.Close()
		return nil, d.loginError(ctx, user, err)
	}
	m := &Machine{client: ssh.NewClient(c, channels, requests), ended: make(chan struct{})}
	go m.keepAlive()
	return m, nil
}

// interactiveRejected is the text of the SSH library's error when the server immediately rejects
// keyboard-interactive authentication, the last method tried. The library has no error value for a
// rejected login.
const interactiveRejected = "unexpected message type 51 (expected 60)"

// loginError converts a failed login into an error that the user can act on.
func (d *Dialer) loginError(ctx context.Context, user string, err error) error {
	switch {
	case errors.Is(err, ErrUnknownHost), errors.Is(err, ErrChangedHost):
		return errors.Unwrap(err) // Drop the library's "handshake failed" prefix.
	case ctx.Err() != nil:
		return fmt.Errorf("log in: the SSH server did not respond within %v", loginTimeout)
	case strings.Contains(err.Error(), "unable to authenticate"), strings.Contains(err.Error(), interactiveRejected):
		return fmt.Errorf("SSH authentication failed for user %s; %s", user, d.Identity.describe())
	case errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed), strings.Contains(err.Error(), "connection reset"):
		return errors.New("the SSH server closed the connection during login")
	}
	return fmt.Errorf("log in: %w", err)
}

// keepAlive closes the connection when the host stops responding to keepalive requests.
func (m *Machine) keepAlive() {
	tick := time.NewTicker(keepaliveInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-m.ended:
			return
		}
		late := time.AfterFunc(keepaliveTimeout, func() { _ = m.client.Close() })
		_, _, err := m.client.SendRequest("keepalive@openssh.com", true, nil)
		late.Stop()
		if err != nil {
			return
		}
	}
}

// Close closes the connection.
func (m *Machine) Close() {
	close(m.ended)
	_ = m.client.Close()
}

// ExitError reports that a command exited with a non-zero status.
type ExitError struct {
	Code   int
	Stderr string // the command's standard error output
}

// Error returns the command's standard error output, or its exit code if that is empty.
func (f *ExitError) Error() string {
	if f.Stderr != "" {
		return f.Stderr
	}
	return fmt.Sprintf("the command exited with code %d", f.Code)
}

// Run runs a command and returns its standard output. Each word is quoted, so the remote shell does
// not interpret it.
func (m *Machine) Run(ctx context.Context, stdin io.Reader, words ...string) (string, error) {
	session, err := m.client.NewSession()
	if err != nil {
		return "", connectionLost(err)
	}
	defer func() { _ = session.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = session.Close() })
	defer stop()
	stdout, stderr := &limitedBuffer{}, &limitedBuffer{}
	session.Stdin, session.Stdout, session.Stderr = stdin, stdout, stderr
	err = session.Run(Quote(words))
	var exit *ssh.ExitError
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case errors.As(err, &exit):
		return stdout.String(), &ExitError{exit.ExitStatus(), strings.TrimSpace(stderr.String())}
	case err != nil:
		return "", connectionLost(err)
	}
	return stdout.String(), nil
}

func connectionLost(err error) error { return fmt.Errorf("SSH connection lost: %w", err) }

// Quote joins words into a command line that a POSIX shell splits into the same words.
func Quote(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	return strings.Join(quoted, " ")
}

// limitedBuffer keeps the first maxOutput bytes that are written to it.
type limitedBuffer struct{ bytes.Buffer }

// Write implements io.Writer. It silently discards data beyond the limit.
func (b *limitedBuffer) Write(p []byte) (int, error) {
	if room := maxOutput - b.Len(); room > 0 {
		b.Buffer.Write(p[:min(len(p), room)])
	}
	return len(p), nil
}
