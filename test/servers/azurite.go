package servers

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/ports"
)

// Azurite is a running Azure Blob Storage emulator (github.com/Azure/Azurite) with two accounts.
type Azurite struct {
	URL     string // http://127.0.0.1:PORT; an account's endpoint is URL/ACCOUNT
	Account string
	Key     string // account key, in base64
	Other   AzureAccount
	process *process
}

// AzureAccount is a storage account.
type AzureAccount struct{ Account, Key string }

// StartAzurite starts an in-memory Azurite, which stops when the test ends.
func StartAzurite(t testing.TB) *Azurite {
	t.Helper()
	RequireAzurite(t)
	a, err := startAzurite()
	if err != nil {
		t.Fatalf("start azurite: %v", err)
	}
	t.Cleanup(func() {
		if err := a.process.stop(); err != nil {
			t.Errorf("stop azurite: %v", err)
		}
	})
	return a
}

// RequireAzurite skips the test unless Azurite is installed. make test-integration installs it if
// npm is available.
func RequireAzurite(t testing.TB) {
	t.Helper()
	needs.Tool(t, "node", "nodejs")
	if _, err := findTool("azurite-blob", "BRIGADE_AZURITE"); err != nil {
		needs.Lacks(t, "Azurite (package npm)")
	}
}

func startAzurite() (*Azurite, error) {
	path, err := findTool("azurite-blob", "BRIGADE_AZURITE")
	if err != nil {
		return nil, err
	}
	one, other := newAccount(), newAccount()
	a := &Azurite{Account: one.Account, Key: one.Key, Other: other}
	var failures error
	for range startAttempts {
		err := a.start(path)
		if err == nil {
			return a, nil
		}
		failures = errors.Join(failures, err)
	}
	return nil, failures
}

func newAccount() AzureAccount {
	secret := make([]byte, 64)
	_, _ = rand.Read(secret) // never fails
	return AzureAccount{"brigade" + strings.ToLower(rand.Text()[:8]), base64.StdEncoding.EncodeToString(secret)}
}

func (a *Azurite) start(path string) error {
	addr, err := ports.Address()
	if err != nil {
		return err
	}
	host, port, _ := strings.Cut(addr, ":")
	// The Azure SDK uses newer API versions than Azurite recognizes. In-memory storage is several
	// times faster.
	args := []string{"--blobHost", host, "--blobPort", port, "--inMemoryPersistence", "--silent", "--disableTelemetry", "--skipApiVersionCheck"}
	accounts := a.Account + ":" + a.Key + ";" + a.Other.Account + ":" + a.Other.Key
	p, err := startProcess(path, args, []string{"AZURITE_ACCOUNTS=" + accounts})
	if err != nil {
		return err
	}
	a.URL, a.process = "http://"+addr, p
	if err := a.waitServing(); err != nil {
		return errors.Join(err, p.stop())
	}
	return nil
}

// waitServing waits until the server sends any response, even an error.
func (a *Azurite) waitServing() error {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, a.URL+"/"+a.Account, nil)
		if err != nil {
			return err
		}
		if resp, err := client.Do(req); err == nil {
			return resp.Body.Close()
		}
		select {
		case <-a.process.exited:
			return fmt.Errorf("server exited during startup: %s", a.process.output)
		case <-ctx.Done():
			return fmt.Errorf("server did not respond within %v: %s", startTimeout, a.process.output)
		case <-tick.C:
		}
	}
}

// SharedAzurite is a server shared by all tests in a binary. It starts on first use, and TestMain
// must call Stop.
type SharedAzurite struct {
	once   sync.Once
	server *Azurite
	err    error
}

// Azurite returns the shared server, starting it if necessary.
func (s *SharedAzurite) Azurite(t testing.TB) *Azurite {
	t.Helper()
	RequireAzurite(t)
	s.once.Do(func() { s.server, s.err = startAzurite() })
	if s.err != nil {
		t.Fatalf("start azurite: %v", s.err)
	}
	return s.server
}

// Stop stops the server, if it was started.
func (s *SharedAzurite) Stop() error {
	if s.server == nil {
		return nil
	}
	return s.server.process.stop()
}
