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

// UserSecretKey is the secret of the MinIO user in the scenario users.
const UserSecretKey = "not-a-secret-6"

// ServerURL returns the location of all buckets of the real server with the given name.
func ServerURL(name string) string {
	return "s3://?path_style=true&region=us-east-1&endpoint=http://" + ServerHost(name)
}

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
	return server, s.route(name, server)
}

// StartMinIO is like StartServer, for the jobs that need MinIO.
func (s *Store) StartMinIO(dir, name string) (*servers.S3Server, error) {
	server, err := servers.RunMinIO(filepath.Join(dir, "servers", name), ServerAccessKey, ServerSecretKey)
	if err != nil {
		return nil, err
	}
	return server, s.route(name, server)
}

// route forwards the requests for ServerHost(name) to server. If it fails, it stops the server.
func (s *Store) route(name string, server *servers.S3Server) error {
	address, err := url.Parse(server.URL)
	if err != nil {
		return errors.Join(err, server.Stop())
	}
	s.forward(ServerHost(name), address)
	return nil
}
