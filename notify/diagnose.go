package notify

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/textproto"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// probeTimeout is the part of a delivery's time that is kept for probing a port that does not greet.
const probeTimeout = 2 * time.Second

// checkAddress is the advice if no mail server responds.
const checkAddress = "check mail.host and mail.port"

// checkSecurity is the advice if the port may expect another kind of encryption.
const checkSecurity = "check mail.port and mail.security"

// smtpReply matches the start of any reply (RFC 5321, section 4.2). A server may answer a client that
// speaks first with an error instead of its greeting.
var smtpReply = lazyre.New(`^[2-5]\d\d[ -]`)

// connectError is a failure to start an SMTP session, in words that name its cause.
type connectError struct {
	cause, advice string
	err           error
}

// Error returns the cause.
func (e *connectError) Error() string { return e.cause }

// Unwrap returns the underlying error.
func (e *connectError) Unwrap() error { return e.err }

// checkHost rejects a host that includes a port. Earlier releases have stored such values.
func (m *Mailer) checkHost() error {
	if _, err := netip.ParseAddr(m.Host); err != nil && strings.Contains(m.Host, ":") {
		return &connectError{"mail.host includes a port", "move the port to mail.port", err}
	}
	return nil
}

// explainDial names the cause of a failure to connect.
func (m *Mailer) explainDial(err error) error {
	dns, isDNS := errors.AsType[*net.DNSError](err)
	switch {
	case isDNS && dns.IsNotFound:
		return &connectError{fmt.Sprintf("the host name %s was not found", m.Host), "check mail.host", err}
	case errors.Is(err, syscall.ECONNREFUSED):
		return &connectError{"nothing is listening at " + m.address(), checkAddress, err}
	case errors.Is(err, errNoGreeting), errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return &connectError{m.address() + " cannot be reached", checkAddress + "; a firewall may block the port", err}
	}
	return err
}

// explainGreeting names the cause of a failure to start a session on an open connection.
func (m *Mailer) explainGreeting(ctx context.Context, err error) error {
	closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
	silent := errors.Is(err, errNoGreeting)
	if closed || silent {
		if found := m.probe(ctx); found != nil {
			return found
		}
	}
	header, isPlaintext := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case silent:
		return &connectError{err.Error(), checkAddress, err}
	case closed && m.Security == SecurityTLS: // Some servers drop a client that speaks first.
		return &connectError{m.address() + " closed the connection without a greeting", checkSecurity, err}
	case closed:
		return &connectError{m.address() + " closed the connection without a greeting", checkAddress, err}
	case isWebServer(err):
		return m.webServerError(err)
	case isPlaintext && smtpReply.MatchString(string(header.RecordHeader[:])):
		return &connectError{"the port does not expect TLS at once", "check mail.port, or set mail.security=starttls", err}
	case isPlaintext, errors.As(err, new(textproto.ProtocolError)):
		return &connectError{"the server at " + m.address() + " is not an SMTP server", checkAddress, err}
	case strings.Contains(err.Error(), "does not support STARTTLS"): // The library has no error value for it.
		return &connectError{"the port does not offer STARTTLS", checkSecurity, err}
	}
	return err
}

// explainNoMechanism names the reason why none of the offered mechanisms can be used.
func (m *Mailer) explainNoMechanism(s *smtpSession, offered []string) error {
	canEncrypt, _ := s.client.Extension("STARTTLS") // Many servers offer AUTH only afterward.
	revealsPassword := slices.Contains(offered, "PLAIN") || slices.Contains(offered, "LOGIN")
	encryptionHelps := canEncrypt || revealsPassword
	switch {
	case m.Security == SecurityNone && encryptionHelps:
		return errUnencrypted
	case len(offered) == 0:
		return errNoLogin
	}
	return errNoMechanism
}

// probe recognizes the servers that wait for the client to speak first: those that expect TLS, and
// web servers. It sends only a TLS handshake, and returns nil if that reveals nothing. It must not
// run before the greeting is overdue, because spam filters ban clients that speak early.
func (m *Mailer) probe(ctx context.Context) error {
	if m.Security == SecurityTLS {
		return nil // The session has already begun with a handshake.
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := (&tls.Dialer{Config: m.tlsConfig()}).DialContext(ctx, "tcp", m.address())
	if err == nil {
		_ = conn.Close()
	}
	switch {
	case err == nil, errors.As(err, new(*tls.CertificateVerificationError)):
		return &connectError{"the port expects TLS at once", "check mail.port, or set mail.security=tls", err}
	case isWebServer(err):
		return m.webServerError(err)
	}
	return nil
}

// isWebServer reports whether a TLS handshake has failed because of an HTTP response.
func isWebServer(err error) bool {
	header, ok := errors.AsType[tls.RecordHeaderError](err)
	return ok && string(header.RecordHeader[:]) == "HTTP/"
}

func (m *Mailer) webServerError(err error) error {
	return &connectError{"the server at " + m.address() + " is a web server, not a mail server", checkAddress, err}
}

// greetingContext returns a context that ends early enough to leave time for a probe.
func greetingContext(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline {
		return context.WithCancel(ctx)
	}
	return context.WithDeadline(ctx, deadline.Add(-min(probeTimeout, time.Until(deadline)/2)))
}
