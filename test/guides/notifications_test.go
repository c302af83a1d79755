//go:build integration && linux

package guides_test

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestNotifications(t *testing.T) {
	r := newReader(t, "notifications.md")
	mail := servers.StartMailAs(t, "brigade@example.com")
	r.replace("mail.password", fmt.Sprintf("mail.host=localhost mail.port=%d mail.security=starttls mail.ca_file=%s mail.password",
		mail.StartTLS, mail.CAFile))
	var messages atomic.Int64
	slack := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		messages.Add(1)
		_, _ = io.WriteString(w, "ok")
	}))
	t.Cleanup(slack.Close)
	r.replace("kind=slack", "kind=slack webhook.chat.private=true")
	r.write("slack.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: slack.Certificate().Raw})))
	r.export("SSL_CERT_FILE", r.path("slack.pem"))
	node := r.createCluster("n1")
	r.follow(
		step{command: "mail.password", answers: []answer{{"mail.password", mail.Password}}},
		step{command: "mail test", after: func(string) {
			if got := mail.Kept(t); len(got) != 1 || !slices.Equal(got[0].To, []string{"ops@example.com"}) {
				t.Errorf("the mail server has %+v, want one message to ops@example.com", got)
			}
		}},
		step{command: "webhook.chat.url", answers: []answer{{"webhook.chat.url", slack.URL}}},
		step{command: "webhook test", after: func(string) {
			if messages.Load() == 0 {
				t.Error("the webhook received nothing, want the test message")
			}
		}},
		// Remote access would open the port to other machines, so the node only turns on TLS.
		step{command: "token add", before: func() {
			r.run("(brigade ctl ca 2>&1 || true) | grep 'only if remote access to its API is enabled'")
			r.run("brigade node stop")
			r.startAt(node, "--http-tls always")
		}},
		step{command: "ctl ca", after: func(string) { r.checkScrape(node) }},
	)
}

// checkScrape installs the files as the guide says, and waits until Prometheus scrapes the node.
func (r *reader) checkScrape(node *machine) {
	r.t.Helper()
	for _, name := range []string{"prometheus.yml", "brigade.rules.yml"} {
		text, err := os.ReadFile("../../deploy/prometheus/" + name)
		must(r.t, err)
		r.write("/etc/prometheus/"+name, r.localize(string(text)))
	}
	r.run(r.localize("cp brigade.token brigade.ca.pem /etc/prometheus"))
	shipped, err := os.ReadFile(r.path("/etc/prometheus/prometheus.yml"))
	must(r.t, err)
	config := regexp.MustCompile(`targets: \[.*\]`).ReplaceAllString(string(shipped), `targets: ["`+node.ports.Addr()+`"]`)
	if host := foreignHost(config); host != "" {
		r.t.Fatalf("prometheus.yml still names %s, want only the test's node", host)
	}
	r.write("/etc/prometheus/prometheus.yml", "global: {scrape_interval: 1s}\n"+config)
	prometheus := servers.StartPrometheus(r.t, r.path("/etc/prometheus"))
	r.waitFor("Prometheus to scrape the node", func() bool {
		samples, err := prometheus.Query(r.t.Context(), `up{job="brigade"} == 1`)
		return err == nil && len(samples) == 1
	})
}
