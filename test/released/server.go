package released

import (
	"errors"
	"net/url"
	"path/filepath"

	"github.com/bucketbrigade/brigade/test/servers"
)

// The keys of the real servers, which the recorded remotes contain.
const (
	ServerAccessKey = "recorded"
	ServerSecretKey = "not-a-secret-5"
)

// ServerHost returns the host name under which programs reach the real server with the given name.
func ServerHost(name string) string { return name + ".example.test" }

// StartServer starts a real S3 server for the jobs that need versions, and routes the requests for
// ServerHost(name) to it. Its data is in a subdirectory of dir, and is archived with the jobs.
func (s *Store) StartServer(dir, name string) (*servers.S3Server, error) {
	options := servers.S3Options{AccessKey: ServerAccessKey, SecretKey: ServerSecretKey}
	server, err := servers.RunVersityGW(filepath.Join(dir, "servers", name), options)
	if err != nil {
		return nil, err
	}
	address, err := url.Parse(server.URL)
	if err != nil {
		return nil, errors.Join(err, server.Stop())
	}
	s.forward(ServerHost(name), address)
	return server, nil
}
