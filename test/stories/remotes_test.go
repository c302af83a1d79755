//go:build integration && linux

package stories_test

import (
	"cmp"
	"encoding/json"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/ports"
	"github.com/bucketbrigade/brigade/test/servers"
)

// remote is a server as one story sees it. Brigade reaches it through a reverse proxy, so that a
// story can change the address of a shared server.
type remote struct {
	server *servers.S3Server
	client *s3.Client // bypasses the proxy
	proxy  *httptest.Server
	key    servers.User // the credentials that Brigade uses
}

// uploadTrap holds one upload until its client has gone, so that a job cannot end before it is killed.
type uploadTrap struct {
	countdown atomic.Int64 // the upload that brings it to zero is held
	holding   atomic.Bool
}

func (u *uploadTrap) arm(nth int) {
	u.holding.Store(false)
	u.countdown.Store(int64(nth))
}

func (u *uploadTrap) wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut || u.countdown.Add(-1) != 0 {
			next.ServeHTTP(w, r)
			return
		}
		// net/http notices a closed connection only after the body has been read.
		io.Copy(io.Discard, r.Body)
		u.holding.Store(true)
		<-r.Context().Done()
	})
}

func (s *story) addRemotes(names []string) {
	if names[0] == "-own" {
		for _, name := range names[1:] {
			s.addRemote(name, servers.StartMinIO(s.t))
		}
		return
	}
	for _, name := range names {
		if len(s.unusedServers) == 0 {
			s.Fatalf("no shared server is left for %s; use remote -own", name)
		}
		s.addRemote(name, s.unusedServers[0])
		s.unusedServers = s.unusedServers[1:]
	}
}

func (s *story) addRemote(name string, server *servers.S3Server) {
	r := &remote{
		server: server, client: account.New(server).S3, proxy: s.startProxy(server),
		key: servers.User{AccessKey: server.AccessKey, SecretKey: server.SecretKey},
	}
	bucket := s.Getenv("BUCKET")
	_, err := r.client.CreateBucket(s.t.Context(), &s3.CreateBucketInput{Bucket: &bucket})
	s.Check(err)
	s.saveRemote("add", name, r)
}

func (s *story) startProxy(server *servers.S3Server) *httptest.Server {
	target, err := url.Parse(server.URL)
	s.Check(err)
	handler := httputil.NewSingleHostReverseProxy(target)
	handler.Transport = &http.Transport{DisableCompression: true, DisableKeepAlives: true}
	handler.ErrorLog = log.New(io.Discard, "", 0)

	// A reserved port stays closed after new-address, because no other test can get it.
	address, err := ports.Address()
	s.Check(err)
	listener, err := net.Listen("tcp", address)
	s.Check(err)
	proxy := &httptest.Server{Listener: listener, Config: &http.Server{Handler: s.uploads.wrap(handler)}}
	proxy.Start()
	s.t.Cleanup(proxy.Close)
	return proxy
}

// saveRemote runs "remote add" or "remote edit" with the address and key of r.
func (s *story) saveRemote(subcommand, name string, r *remote) {
	secretFile := filepath.Join(s.Getenv("HOME"), r.key.AccessKey)
	s.Check(os.WriteFile(secretFile, []byte(r.key.SecretKey), 0o600))
	s.Logf("%s", s.mustSucceed(s.host.remote(subcommand, name, "--endpoint", r.proxy.URL,
		"--access-key", r.key.AccessKey, "--secret-key", "file:"+secretFile)))
	s.remotes[name] = r
}

func (s *story) remoteNamed(name string) *remote {
	r, exists := s.remotes[name]
	if !exists {
		s.Fatalf("the story has no remote %q", name)
	}
	return r
}

func (s *story) repoint(args []string) {
	s.saveRemote("edit", args[0], s.remoteNamed(args[1]))
}

func (s *story) newAddress(args []string) {
	r := s.remoteNamed(args[0])
	r.proxy.Close()
	r.proxy = s.startProxy(r.server)
	s.saveRemote("edit", args[0], r)
}

func (s *story) secondAddress(args []string) {
	r := *s.remoteNamed(args[0]) // Other remotes may share the original.
	r.proxy = s.startProxy(r.server)
	s.saveRemote("edit", args[0], &r)
}

func (s *story) newKey(args []string) {
	r := s.remoteNamed(args[0])
	previous := r.key.AccessKey
	s.Check(json.Unmarshal(s.serviceAccount(r.server, "add", r.server.AccessKey), &r.key))
	s.saveRemote("edit", args[0], r)
	if previous != r.server.AccessKey {
		s.serviceAccount(r.server, "rm", previous)
	}
}

// serviceAccount runs a subcommand of "mc admin user svcacct", and returns its JSON output.
func (s *story) serviceAccount(server *servers.S3Server, subcommand, accessKey string) []byte {
	pinned, err := filepath.Abs("../../bin/tools/mc")
	s.Check(err)
	mc, err := exec.LookPath(cmp.Or(os.Getenv("BRIGADE_MC"), pinned))
	if err != nil {
		needs.Lacks(s.t, "mc (make tools, with micromamba)")
	}
	cmd := s.newCommand(s.t.Context(), mc, "--json", "admin", "user", "svcacct", subcommand, "server", accessKey)
	login := "://" + server.AccessKey + ":" + server.SecretKey + "@"
	cmd.Env = append(cmd.Env, "MC_HOST_server="+strings.Replace(server.URL, "://", login, 1))
	output, err := cmd.Output()
	if err != nil {
		s.Fatalf("mc: %v\n%s", err, output)
	}
	return output
}
