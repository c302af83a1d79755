//go:build integration && linux

package applications

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/tlstest"
)

// site is a MinIO with its applications, and the server that replaces it.
type site struct {
	t              *testing.T
	oldNodes       []*servers.S3Server
	old, new       *servers.S3Server // old is the first of oldNodes
	oldURL, newURL string            // the servers behind nginx
	authority      *tlstest.Certificate
	operator       shell
	sessions       []*session
}

// newSite puts nginx in front of both servers. The old one has one node or more.
func newSite(t *testing.T, oldNodes []*servers.S3Server, newServer *servers.S3Server) *site {
	t.Helper()
	s := &site{t: t, oldNodes: oldNodes, old: oldNodes[0], new: newServer, authority: tlstest.SelfSigned(t)}
	var urls []string
	for _, node := range oldNodes {
		urls = append(urls, node.URL)
	}
	s.oldURL, s.newURL = s.behindNginx(urls...), s.behindNginx(newServer.URL)

	caFile, _ := s.authority.Files(t)
	testdata, err := filepath.Abs("testdata")
	must(t, err)
	home := t.TempDir()
	s.operator = shell{t: t, dir: home, env: []string{
		"PROGRAM=" + brigade, "TESTDATA=" + testdata, "SSL_CERT_FILE=" + caFile, "AWS_CA_BUNDLE=", "MC_UPDATE=off",
		"HOME=" + home, "XDG_CONFIG_HOME=" + home + "/config", "XDG_STATE_HOME=" + home + "/state",
	}}
	s.operator = s.operator.with(serverVariables("old", s.oldURL, s.old)...).with(serverVariables("new", s.newURL, s.new)...)
	return s
}

// serverVariables returns the variables for the guide's remote with that name, and for mc's alias
// NAME_admin.
func serverVariables(name, endpoint string, server *servers.S3Server) []string {
	prefix := strings.ToUpper(name)
	return []string{
		prefix + "_ENDPOINT=" + endpoint, prefix + "_ACCESS_KEY=" + server.AccessKey, prefix + "_SECRET_KEY=" + server.SecretKey,
		"MC_HOST_" + name + "_admin=" + strings.Replace(server.URL, "//", "//"+server.AccessKey+":"+server.SecretKey+"@", 1),
	}
}

// behindNginx returns an https URL that leads to the upstreams.
func (s *site) behindNginx(upstreams ...string) string {
	// pgBackRest compares the host only with the DNS names of a certificate.
	certFile, keyFile := s.authority.Issue(s.t, func(c *x509.Certificate) { c.DNSNames = []string{"127.0.0.1"} }).Files(s.t)
	return servers.StartTLSProxy(s.t, certFile, keyFile, upstreams...)
}

// install gives each application a bucket and a key at the old server, and lets it write its first
// data through endpoint.
func (s *site) install(endpoint string, apps ...application) {
	s.t.Helper()
	needs.Tool(s.t, "mc", "minio-client from conda-forge")
	for _, app := range apps {
		session := startSession(s.t, app, s.authority.PEM)
		s.sessions = append(s.sessions, session)
		s.operator.with(session.variables()...).run(
			fmt.Sprintf(`KEY_KIND=%s VERSIONED=%t PUBLIC=%t bash "$TESTDATA/provision.sh"`, app.keyKind, app.versioned, app.public))
	}
	must(s.t, s.each(func(app *session) error { return app.connect(endpoint, s.old.Region) }))
	must(s.t, s.each(func(app *session) error { return app.steps("create", "write") }))
}

// each calls f for all applications at once.
func (s *site) each(f func(*session) error) error {
	failures := make([]error, len(s.sessions))
	var group sync.WaitGroup
	for i, app := range s.sessions {
		group.Go(func() { failures[i] = f(app) })
	}
	group.Wait()
	return errors.Join(failures...)
}

// whileWriting calls f while the applications write and prune without a pause. Each of them starts
// and completes one more round after f has returned.
func (s *site) whileWriting(f func()) {
	s.t.Helper()
	ctx, stop := context.WithCancel(s.t.Context())
	result := make(chan error)
	go func() {
		result <- s.each(func(app *session) error {
			for ctx.Err() == nil {
				if err := app.do("write"); err != nil {
					return err
				}
			}
			return app.do("write", "COPIED=true")
		})
	}()
	defer func() {
		stop()
		must(s.t, <-result)
	}()
	f()
}

// checkApplications turns the old server off. Each application must then pass its check, write, and
// pass its check again.
func (s *site) checkApplications() {
	s.t.Helper()
	for _, node := range s.oldNodes {
		must(s.t, node.Stop())
	}
	must(s.t, s.each(func(app *session) error { return app.steps("check", "write", "check") }))
}
