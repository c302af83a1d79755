package remoteservice

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/internal/remote/probe"
)

// Limits on a test. The time that it may take to clean up after testTimeout must still fit into the
// API's timeout.
const (
	testTimeout      = 15 * time.Second
	operationTimeout = 5 * time.Second
	maxPrefix        = 1 << 10 // in bytes
)

// Test checks a remote from this node.
func (svc *Service) Test(ctx context.Context, r *fsm.Remote, test client.RemoteTest) (*client.RemoteTestResult, error) {
	err := remote.Ref{Name: r.Name, Bucket: test.Bucket, Path: test.Prefix}.Check()
	switch {
	case err != nil:
		return nil, api.InvalidRemote(err)
	case test.Bucket == "" && test.Prefix != "":
		return nil, api.InvalidRemote(errors.New("a prefix requires a bucket"))
	case max(len(test.Bucket), len(test.Prefix)) > maxPrefix:
		return nil, api.InvalidRemote(fmt.Errorf("the bucket or the prefix is longer than %d bytes", maxPrefix))
	}
	def, err := Open(svc.Sealer, r)
	if err != nil {
		return nil, api.InvalidRemote(err)
	}
	cfg, err := def.Resolve(test.Bucket, test.Prefix)
	if err != nil {
		return nil, api.InvalidRemote(err)
	}
	cfg.Guard, cfg.Diagnostics = svc.Env.Own, svc.Env.StoreDiagnostics(cfg)
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	found := probe.Run(ctx, svc.Env.Stores, cfg, probe.Options{Write: test.Write, Timeout: operationTimeout})
	result := &client.RemoteTestResult{OK: found.OK, Left: found.Left}
	for _, c := range found.Checks {
		result.Checks = append(result.Checks, client.RemoteCheck{
			Name: c.Name, Status: string(c.Status), Detail: c.Detail, Fix: c.Fix, Message: c.Message, FixMessage: c.FixMessage,
			Codes: c.Codes,
		})
	}
	return result, nil
}
