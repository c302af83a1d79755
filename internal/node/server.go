package node

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/page"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
	"github.com/bucketbrigade/brigade/internal/node/jobservice"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
	"github.com/bucketbrigade/brigade/internal/node/notices"
	"github.com/bucketbrigade/brigade/internal/node/records"
)

// serve starts serving the API and the web UI in the background. They run until close is called.
func (n *node) serve(listener net.Listener, access *apiAccess) error {
	jobs := struct {
		*jobservice.Service
		*records.Reader
	}{n.jobs, n.records}
	cfg := api.Config{
		Node: n.dir.NodeID, Token: access.token, State: n.machine, Leader: n.replica.Leader, Jobs: jobs,
		Members: n.members, Keys: n.keysAPI, Control: n, Logger: n.logger, Authority: access.authority,
		Spool: n.replica.Spool, Sealer: n.sealer, Version: buildinfo.Version(), Notices: notices.API{Sender: n.notices},
		Rates: n.rates, Remotes: n.remotes, Metrics: n.metrics.Handler(), MetricsOpen: n.cfg.MetricsOpen, RequireState: true,
		Changes: n.replica.Leader, EventScope: n.jobs.EventScope, Drafts: n.jobs, WriteTimeout: n.process.WriteTimeout,
	}
	if n.cluster != nil {
		cfg.Forwarder, cfg.Issuer = n.cluster, n.issuer
	}
	server := api.New(cfg)
	n.api.Store(server)
	n.running.Go(func() { server.AwaitState(n.life) })
	if n.cluster != nil {
		n.replica.Raft.Handle("/v1/", server.PeerHandler())
		n.replica.Raft.ServeGuests(rpc.Guests{Certificate: n.issuer.Certificate, Handler: server.JoinHandler()})
	}
	pages, err := page.New(page.Config{
		API: server.Handler(), Redeem: server.Redeem, Sealer: n.sealer, Logger: n.logger, ReportIn: records.SignedPage,
		Lists: job.PastedLists{},
	})
	if err != nil {
		return err
	}
	n.server = api.HTTPServer(pages, n.logger)
	if n.cluster != nil {
		n.server.Handler = withPeerPort(pages, n.replica.Raft.PeerAddr())
	}
	n.server.RegisterOnShutdown(server.Close)
	listener = server.LimitConnections(listener)
	n.running.Go(func() {
		if err := access.serve(n.server, listener); !errors.Is(err, http.ErrServerClosed) {
			n.fail(fmt.Errorf("serve the API: %w", err))
		}
	})
	return nil
}

// hasState reports whether this node holds the whole state and has caught up since it started.
func (n *node) hasState() bool {
	server := n.api.Load()
	return server != nil && server.HasState()
}

// authorityFile is the name of the file with the CA certificates that third-party clients must
// trust.
const authorityFile = "api.ca.pem"

// apiAccess holds the API port's TLS certificate and the token for local clients.
type apiAccess struct {
	node     *node
	token    client.Token
	identity atomic.Pointer[keyring.APIIdentity] // nil without TLS
}

// openAccess prepares the API's credentials, and writes the files that local commands need to the
// data directory.
func (n *node) openAccess() (*apiAccess, error) {
	a := &apiAccess{node: n}
	var err error
	if a.token, err = client.LocalToken(n.dir.Path); err != nil {
		return nil, err
	}
	if n.cfg.TLS {
		return a, a.setKeys(n.keys.Valid())
	}
	return a, client.WriteToken(client.LocalTokenFile(n.dir.Path), a.token.For([32]byte{}))
}

// setKeys issues the API certificate with the first cluster key. It also writes the CA certificates
// and the local token to the data directory.
func (a *apiAccess) setKeys(keys []keyring.Key) error {
	if !a.node.cfg.TLS {
		return nil
	}
	if id := a.identity.Load(); id != nil && slices.Equal(id.Keys, nodekeys.IDs(keys)) && time.Now().Before(id.Renew) {
		return nil
	}
	id, err := keyring.NewAPIIdentity(a.names(), time.Now(), keys...)
	if err != nil {
		return err
	}
	dir := a.node.dir.Path
	if err := cluster.WriteFile(filepath.Join(dir, authorityFile), id.PEM); err != nil {
		return fmt.Errorf("write the CA certificate: %w", err)
	}
	a.identity.Store(id)
	return client.WriteToken(client.LocalTokenFile(dir), a.token.For(id.Authority))
}

// names returns the host names and IP addresses that the API certificate must be valid for.
func (a *apiAccess) names() []string {
	names := []string{client.ServerName, "localhost", "127.0.0.1", "::1"}
	host, _, err := net.SplitHostPort(a.node.address)
	if ip := net.ParseIP(host); err == nil && (ip == nil || !ip.IsUnspecified()) && !slices.Contains(names, host) {
		names = append(names, host)
	}
	if own := a.node.cfg.Advertise; own != "" && !slices.Contains(names, own) {
		names = append(names, own)
	}
	return names
}

// authority returns the hash of the CA that signed the API certificate, or zero without TLS.
func (a *apiAccess) authority() [32]byte {
	if id := a.identity.Load(); id != nil {
		return id.Authority
	}
	return [32]byte{}
}

// certificate returns the current API certificate.
func (a *apiAccess) certificate() (*tls.Certificate, error) {
	return &a.identity.Load().Certificate, nil
}

// serve runs the server, with TLS if it is configured, until the server is shut down.
func (a *apiAccess) serve(server *http.Server, listener net.Listener) error {
	if a.identity.Load() == nil {
		return server.Serve(listener)
	}
	server.TLSConfig = api.ServerTLS(a.certificate)
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true)
	return server.ServeTLS(listener, "", "")
}

// localAddress returns the address at which commands on this machine reach the API.
func (n *node) localAddress() string {
	address := n.address
	host, port, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err == nil && ip != nil && ip.IsUnspecified() {
		// Go listens on both IPv4 and IPv6 for an unspecified address.
		address = net.JoinHostPort("127.0.0.1", port)
		if configured, _, err := net.SplitHostPort(n.cfg.HTTP); err == nil && configured == "::" {
			address = net.JoinHostPort("::1", port)
		}
	}
	if n.cfg.TLS {
		return "https://" + address
	}
	return address
}
