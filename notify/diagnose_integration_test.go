//go:build integration

package notify

import (
	"context"
	"errors"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/test/ports"
)

func TestWrongPortIsExplained(t *testing.T) {
	t.Parallel()
	msg := render(t, "en", example(NodeDead, 1))
	web := httptest.NewServer(nil)
	t.Cleanup(web.Close)
	webPort, tlsPort := web.Listener.Addr().(*net.TCPAddr).Port, (&oddServer{useTLS: true}).start(t).Port
	for name, test := range map[string]struct {
		host     string
		port     int
		security Security
		want     string
	}{
		"closed port":       {"127.0.0.1", 1, SecurityStartTLS, "nothing is listening at 127.0.0.1:1; check mail.host and mail.port"},
		"unknown host":      {ports.NoHost, 1, SecurityStartTLS, "was not found; check mail.host"},
		"stored host:port":  {"127.0.0.1:1", 1, SecurityStartTLS, "mail.host includes a port"},
		"implicit TLS":      {"127.0.0.1", tlsPort, SecurityStartTLS, "the port expects TLS at once; check mail.port, or set mail.security=tls"},
		"web server":        {"127.0.0.1", webPort, SecurityStartTLS, "is a web server"},
		"TLS to web server": {"127.0.0.1", webPort, SecurityTLS, "is a web server"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &Mailer{Host: test.host, Port: test.port, Security: test.security, From: "a@test.local", Password: "hunter2", Now: time.Now}
			ctx, cancel := context.WithTimeout(t.Context(), 2*probeTimeout)
			defer cancel()
			err := m.Send(ctx, msg, "ops@test.local")
			failure, ok := errors.AsType[*DeliveryError](err)
			if !ok || !failure.Temporary || !strings.Contains(err.Error(), test.want) {
				t.Fatalf("Send() = %v, want a temporary error with %q", err, test.want)
			}
			for clause := range strings.SplitSeq(failure.Err.Error()+"; "+failure.Hint, "; ") {
				if catalog.Translate(catalog.Chinese, clause) == clause {
					t.Errorf("%q has no translation", clause)
				}
			}
		})
	}
}
