// Package azure accesses an Azurite server with Microsoft's SDK. It is apart from package servers, so
// that only the tests of Azure compile and link the SDK.
package azure

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob"

	"github.com/bucketbrigade/brigade/test/servers"
)

// Client returns a client for the server's first account.
func Client(t testing.TB, server *servers.Azurite) *azblob.Client {
	t.Helper()
	creds, err := azblob.NewSharedKeyCredential(server.Account, server.Key)
	if err != nil {
		t.Fatalf("azurite credentials: %v", err)
	}
	client, err := azblob.NewClientWithSharedKeyCredential(server.URL+"/"+server.Account, creds, nil)
	if err != nil {
		t.Fatalf("azurite client: %v", err)
	}
	return client
}

// NewContainer creates an empty container in the server's first account, and returns its name.
func NewContainer(t testing.TB, server *servers.Azurite) string {
	t.Helper()
	name := "test-" + strings.ToLower(rand.Text()[:12])
	if _, err := Client(t, server).CreateContainer(t.Context(), name, nil); err != nil {
		t.Fatalf("create container %s: %v", name, err)
	}
	return name
}
