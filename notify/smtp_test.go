package notify

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"net/textproto"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// oddServer is an SMTP server (RFC 5321) with faults that the real servers of the integration tests
// cannot be given.
type oddServer struct {
	// replies holds the replies that differ from the usual, by the start of the command. The key "" is the
	// greeting, and "." the end of the message. An empty reply is silence.
	replies map[string]string
	useTLS  bool
	expired bool // the certificate has expired

	mu       sync.Mutex
	commands []string
}

func (s *oddServer) start(t *testing.T) *Mailer {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m := &Mailer{Host: "127.0.0.1", Port: l.Addr().(*net.TCPAddr).Port, Security: SecurityNone, From: "a@test.local", Now: time.Now}
	if s.useTLS {
		certified := httptest.NewTLSServer(nil)
		certified.Close()
		if s.expired {
			certified.TLS.Certificates[0] = expiredCertificate(t, certified.TLS.Certificates[0])
		}
		l = tls.NewListener(l, &tls.Config{Certificates: certified.TLS.Certificates, MinVersion: tls.VersionTLS12})
		m.Security, m.Roots = SecurityTLS, x509.NewCertPool()
		m.Roots.AddCert(certified.Certificate())
	}
	var serving sync.WaitGroup
	t.Cleanup(func() {
		_ = l.Close()
		serving.Wait()
	})
	serving.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { s.serve(conn) })
		}
	})
	return m
}

func (s *oddServer) serve(conn net.Conn) {
	defer conn.Close()
	text := textproto.NewConn(conn)
	reply := func(key, usual string) {
		if odd, ok := s.replies[key]; ok {
			usual = odd
		}
		_, _ = io.WriteString(conn, usual) // The next read fails too.
	}
	reply("", "220 test.local\r\n")
	for {
		line, err := text.ReadLine()
		if err != nil {
			return
		}
		words := strings.Fields(line + " -")
		key := words[0]
		if key == "AUTH" {
			key += " " + words[1]
			line = key
		}
		s.mu.Lock()
		s.commands = append(s.commands, line)
		s.mu.Unlock()
		switch words[0] {
		case "AUTH":
			reply(key, "535 5.7.8 authentication failed\r\n")
		case "DATA":
			reply(key, "354 go on\r\n")
			_, _ = text.ReadDotBytes() // The next read fails too.
			reply(".", "250 queued\r\n")
		case "QUIT":
			reply(key, "221 bye\r\n")
		default:
			reply(key, "250 OK\r\n")
		}
	}
}

// received returns the commands that begin with prefix.
func (s *oddServer) received(prefix string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.commands), func(line string) bool { return !strings.HasPrefix(line, prefix) })
}

func TestAcceptedMailIsDelivered(t *testing.T) {
	t.Parallel()
	msg := render(t, "en", example(NodeDead, 1))
	for name, replies := range map[string]map[string]string{
		"stray bytes":   {".": "250 queued\r\n\x00\x00\x00\x1a\x00\x00\x00\n"},
		"RSET rejected": {"RSET": "502 no\r\n"},
		"QUIT ignored":  {"QUIT": ""},
	} {
		s := &oddServer{replies: replies}
		if err := s.start(t).Send(t.Context(), msg, "ops@test.local"); err != nil {
			t.Errorf("%s: Send() = %v, want nil", name, err)
		}
		if got, want := s.received("EHLO"), []string{"EHLO [127.0.0.1]"}; !slices.Equal(got, want) {
			t.Errorf("%s: greetings = %q, want %q", name, got, want)
		}
	}
	if got, want := addressLiteral(&net.TCPAddr{IP: net.ParseIP("fe80::1"), Zone: "eth0"}), "[IPv6:fe80::1]"; got != want {
		t.Errorf("addressLiteral() = %s, want %s", got, want)
	}
}

func TestLoginTriesTheNextMechanism(t *testing.T) {
	msg := render(t, "en", example(NodeDead, 1))
	const offer = "250-test.local\r\n250 AUTH LOGIN PLAIN CRAM-MD5\r\n"
	for name, test := range map[string]struct {
		useTLS    bool
		plain     string // the reply to AUTH PLAIN
		want      string // the logins for two messages
		delivered bool
	}{
		"only PLAIN works": {true, "235 OK\r\n", "CRAM-MD5 PLAIN PLAIN", true},
		"wrong password":   {true, "535 no\r\n", "CRAM-MD5 PLAIN LOGIN CRAM-MD5 PLAIN LOGIN", false},
		"no TLS":           {false, "235 OK\r\n", "CRAM-MD5 CRAM-MD5", false},
	} {
		s := &oddServer{useTLS: test.useTLS, replies: map[string]string{"EHLO": offer, "AUTH PLAIN": test.plain}}
		m := s.start(t)
		m.User, m.Password = "ann", "hunter2"
		for range 2 {
			err := m.Send(t.Context(), msg, "ops@test.local")
			if (err == nil) != test.delivered || err != nil && !strings.Contains(err.Error(), "535") {
				t.Errorf("%s: Send() = %v, want delivered = %v, or else the server's response", name, err, test.delivered)
			}
		}
		if got := strings.ReplaceAll(strings.Join(s.received("AUTH"), " "), "AUTH ", ""); got != test.want {
			t.Errorf("%s: logins = %s, want %s", name, got, test.want)
		}
	}
}

func TestSilentOrWrongServerIsNamed(t *testing.T) {
	t.Parallel()
	msg := render(t, "en", example(NodeDead, 1))
	for name, test := range map[string]struct {
		server   *oddServer
		security Security
		want     string
	}{
		"silent":          {&oddServer{replies: map[string]string{"": ""}}, SecurityNone, "did not respond; check mail.host and mail.port"},
		"silent later":    {&oddServer{replies: map[string]string{".": ""}}, SecurityNone, "respond"},
		"port has no TLS": {&oddServer{}, SecurityTLS, "set mail.security=starttls"},
		"no STARTTLS":     {&oddServer{}, SecurityStartTLS, "does not offer STARTTLS; check mail.port and mail.security"},
		"IMAP server":     {&oddServer{replies: map[string]string{"": "* OK IMAP4rev1 ready\r\n"}}, SecurityNone, "is not an SMTP server; check mail.host and mail.port"},
	} {
		t.Run(name, func(t *testing.T) {
			m := test.server.start(t)
			m.Security = test.security
			timeout := mailTimeout
			if strings.HasPrefix(name, "silent") {
				timeout = 200 * time.Millisecond
			}
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			began := time.Now()
			err := m.Send(ctx, msg, "ops@test.local")
			failure, ok := errors.AsType[*DeliveryError](err)
			if !ok || !failure.Temporary || !strings.Contains(err.Error(), test.want) {
				t.Errorf("Send() = %v, want a temporary error with %q", err, test.want)
			}
			if took := time.Since(began); took > mailTimeout/2 {
				t.Errorf("Send() took %v, want it to end with its context", took)
			}
		})
	}
}

func TestAdviceFitsTheCause(t *testing.T) {
	t.Parallel()
	msg := render(t, "en", example(NodeDead, 1))
	offering := func(extension string) *oddServer {
		return &oddServer{replies: map[string]string{"EHLO": "250-test.local\r\n250 " + extension + "\r\n"}}
	}
	greeting := func(line string) *oddServer { return &oddServer{replies: map[string]string{"": line + "\r\n"}} }
	encrypted := offering("STARTTLS")
	encrypted.useTLS = true
	const unencrypted = "Brigade does not send passwords unencrypted; set mail.security to starttls or tls"
	for name, test := range map[string]struct {
		server   *oddServer
		security Security
		ending   string
	}{
		"client talks too soon": {greeting("421 test.local You talk too soon"), SecurityTLS, "or set mail.security=starttls"},
		"several lines":         {greeting("554-test.local\r\n554 no"), SecurityTLS, "or set mail.security=starttls"},
		"TLS to IMAP":           {greeting("* OK ready"), SecurityTLS, "not an SMTP server; check mail.host and mail.port"},
		"PLAIN":                 {offering("AUTH PLAIN"), SecurityNone, unencrypted},
		"LOGIN":                 {offering("AUTH LOGIN"), SecurityNone, unencrypted},
		"AUTH after STARTTLS":   {offering("STARTTLS"), SecurityNone, unencrypted},
		"no AUTH":               {encrypted, SecurityTLS, "check mail.port, or clear mail.user if the server needs no login"},
		"wrong password":        {offering("AUTH CRAM-MD5 PLAIN"), SecurityNone, "and that mail.security matches the server"},
		"expired":               {&oddServer{useTLS: true, expired: true}, SecurityTLS, "or correct the node's clock"},
	} {
		m := test.server.start(t)
		m.Security, m.User, m.Password = test.security, "ann", "hunter2"
		err := m.Send(t.Context(), msg, "ops@test.local")
		failure, ok := errors.AsType[*DeliveryError](err)
		if !ok || !failure.Setup || !strings.HasSuffix(err.Error(), test.ending) {
			t.Errorf("%s: Send() = %v, want an error in the settings that ends with %q", name, err, test.ending)
		}
	}
}

// expiredCertificate returns a copy of a self-signed certificate that is no longer valid.
func expiredCertificate(t *testing.T, valid tls.Certificate) tls.Certificate {
	t.Helper()
	template := *valid.Leaf
	template.NotAfter = time.Now().Add(-time.Hour)
	der, err := x509.CreateCertificate(rand.Reader, &template, &template, template.PublicKey, valid.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: valid.PrivateKey}
}
