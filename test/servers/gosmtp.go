package servers

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
)

// StartGoSMTP starts github.com/emersion/go-smtp in this process, so it needs nothing installed. It
// has only the port StartTLS, injects no faults, and cannot be restarted.
func StartGoSMTP(t testing.TB) *Mail {
	t.Helper()
	m := newMail(t)
	certificate, err := tls.LoadX509KeyPair(m.CAFile, filepath.Join(m.dir, "key.pem"))
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	box := &mailbox{}
	m.StartTLS, m.TLS, m.keeps = l.Addr().(*net.TCPAddr).Port, 0, box.read
	server := smtp.NewServer(smtp.BackendFunc(func(c *smtp.Conn) (smtp.Session, error) {
		_, secure := c.TLSConnectionState()
		return &smtpSession{mail: m, box: box, next: Envelope{TLS: secure}}, nil
	}))
	server.Domain, server.TLSConfig = "localhost", &tls.Config{Certificates: []tls.Certificate{certificate}}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return m
}

// mailbox holds the messages that a server has accepted.
type mailbox struct {
	mu   sync.Mutex
	kept []Envelope
}

func (b *mailbox) read() ([]Envelope, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.kept), nil
}

// smtpSession implements smtp.AuthSession.
type smtpSession struct {
	mail *Mail
	box  *mailbox
	next Envelope
}

func (s *smtpSession) AuthMechanisms() []string { return []string{sasl.Plain} }

func (s *smtpSession) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, user, password string) error {
		s.next.Auth = user == s.mail.User && password == s.mail.Password
		if !s.next.Auth {
			return errors.New("wrong user or password")
		}
		return nil
	}), nil
}

func (s *smtpSession) Mail(from string, _ *smtp.MailOptions) error {
	s.next.From = from
	return nil
}

func (s *smtpSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	s.next.To = append(s.next.To, to)
	return nil
}

func (s *smtpSession) Data(r io.Reader) (err error) {
	if s.next.Message, err = io.ReadAll(r); err != nil {
		return err
	}
	s.box.mu.Lock()
	defer s.box.mu.Unlock()
	s.box.kept = append(s.box.kept, s.next)
	return nil
}

func (s *smtpSession) Reset() { s.next.To = nil }

func (s *smtpSession) Logout() error { return nil }
