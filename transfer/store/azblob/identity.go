package azblob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/cloud"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Size limits, in bytes.
const (
	maxToken       = 64 << 10 // a token service's response, or a federated token file
	maxCertificate = 1 << 20  // a client certificate file
)

var errAuthority = errors.New("AZURE_AUTHORITY_HOST does not begin with https://")

// identityKind is a way to sign in to Microsoft Entra ID.
type identityKind int

const (
	identityApplication identityKind = iota // a client secret, federated token or certificate
	identityManaged                         // the identity of the machine or container
	identityCLI                             // the user who ran "az login"
)

// identity is an Entra ID identity that the machine's environment selects. A job cannot choose the
// tenant, the client, the token service or the program to run.
//
// We do not use azidentity.DefaultAzureCredential, because it probes the metadata service and runs
// several developer tools without being asked to.
type identity struct {
	kind identityKind
	env  environment
}

// configuredIdentity returns the identity that environment variables describe, if there is one.
func configuredIdentity(env environment) (identity, bool) {
	proof := cmp.Or(env("AZURE_CLIENT_SECRET"), env("AZURE_FEDERATED_TOKEN_FILE"), env("AZURE_CLIENT_CERTIFICATE_PATH"))
	switch {
	case env("AZURE_TENANT_ID") != "" && env("AZURE_CLIENT_ID") != "" && proof != "":
		return identity{identityApplication, env}, true
	case wantsCLI(env):
		return identity{identityCLI, env}, true
	case env("IDENTITY_ENDPOINT") != "" && cmp.Or(env("IDENTITY_HEADER"), env("IMDS_ENDPOINT")) != "", env("MSI_ENDPOINT") != "":
		return identity{identityManaged, env}, true
	}
	return identity{}, false
}

// wantsCLI reports whether the environment selects the Azure CLI, with the variable and values that
// azidentity.DefaultAzureCredential uses.
func wantsCLI(env environment) bool {
	choice := strings.ToLower(env("AZURE_TOKEN_CREDENTIALS"))
	return choice == "azureclicredential" || choice == "dev"
}

// defaultsToCLI reports whether the Azure CLI may be used although nothing selects it. Its login
// belongs to a person, so a node never uses it by default, and the tokens go only to Azure or to
// this machine.
func defaultsToCLI(o *options, env environment, guard *store.Guard) bool {
	if guard.LimitsTokens() || env("AZURE_TOKEN_CREDENTIALS") != "" || env("PATH") == "" || o.base.Scheme != "https" {
		return false
	}
	host := o.base.Hostname()
	addr, _ := netip.ParseAddr(host) // the zero address is not a loopback address
	if !isAzure(host) && !addr.IsLoopback() && host != "localhost" {
		return false
	}
	_, err := exec.LookPath("az")
	return err == nil
}

// isAzure reports whether host belongs to Blob Storage in one of Azure's clouds.
func isAzure(host string) bool {
	host = strings.ToLower(host)
	return slices.ContainsFunc(vendorDomains(), func(domain string) bool { return strings.HasSuffix(host, domain) })
}

// credential returns a new credential with an empty token cache. It reads certificates and
// federated tokens again, because the platform may replace them at any time.
func (id identity) credential(client azcore.ClientOptions) (azcore.TokenCredential, error) {
	switch id.kind {
	case identityCLI:
		return azidentity.NewAzureCLICredential(&azidentity.AzureCLICredentialOptions{TenantID: id.env("AZURE_TENANT_ID")})
	case identityManaged:
		managed := &azidentity.ManagedIdentityCredentialOptions{ClientOptions: client}
		if name := id.env("AZURE_CLIENT_ID"); name != "" {
			managed.ID = azidentity.ClientID(name)
		}
		return azidentity.NewManagedIdentityCredential(managed)
	}
	return id.application(client)
}

// application returns the credential of a registered application. Instance discovery is disabled,
// because it asks the public cloud to confirm an authority that the machine's owner has chosen, and
// private clouds may be unable to reach it.
func (id identity) application(client azcore.ClientOptions) (azcore.TokenCredential, error) {
	tenant, name := id.env("AZURE_TENANT_ID"), id.env("AZURE_CLIENT_ID")
	client.Cloud.ActiveDirectoryAuthorityHost = cmp.Or(id.env("AZURE_AUTHORITY_HOST"), cloud.AzurePublic.ActiveDirectoryAuthorityHost)
	if !strings.HasPrefix(strings.ToLower(client.Cloud.ActiveDirectoryAuthorityHost), "https://") {
		return nil, errAuthority
	}
	if secret := id.env("AZURE_CLIENT_SECRET"); secret != "" {
		return azidentity.NewClientSecretCredential(tenant, name, secret,
			&azidentity.ClientSecretCredentialOptions{ClientOptions: client, DisableInstanceDiscovery: true})
	}
	if id.env("AZURE_FEDERATED_TOKEN_FILE") != "" {
		token, err := id.readFile("AZURE_FEDERATED_TOKEN_FILE", maxToken)
		if err != nil {
			return nil, err
		}
		assertion := func(context.Context) (string, error) { return strings.TrimSpace(string(token)), nil }
		return azidentity.NewClientAssertionCredential(tenant, name, assertion,
			&azidentity.ClientAssertionCredentialOptions{ClientOptions: client, DisableInstanceDiscovery: true})
	}
	data, err := id.readFile("AZURE_CLIENT_CERTIFICATE_PATH", maxCertificate)
	if err != nil {
		return nil, err
	}
	chain, key, err := azidentity.ParseCertificates(data, []byte(id.env("AZURE_CLIENT_CERTIFICATE_PASSWORD")))
	if err != nil {
		return nil, fmt.Errorf("AZURE_CLIENT_CERTIFICATE_PATH: expected a certificate and its key in PEM or PKCS #12 format: %w", err)
	}
	send := strings.ToLower(id.env("AZURE_CLIENT_SEND_CERTIFICATE_CHAIN"))
	return azidentity.NewClientCertificateCredential(tenant, name, chain, key, &azidentity.ClientCertificateCredentialOptions{
		ClientOptions: client, DisableInstanceDiscovery: true, SendCertificateChain: send == "1" || send == "true",
	})
}

// readFile reads the file that an environment variable names, which may hold up to limit bytes.
func (id identity) readFile(variable string, limit int) ([]byte, error) {
	data, err := fsutil.ReadLimited(id.env(variable), limit)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", variable, err)
	}
	return data, nil
}

// hint returns the advice for a rejected sign-in.
func (id identity) hint() string {
	switch id.kind {
	case identityCLI:
		return "run `az login`, or provide the account key or a SAS token"
	case identityManaged:
		return "check that the machine has a managed identity; if it has several, select one with AZURE_CLIENT_ID"
	}
	return "check AZURE_TENANT_ID, AZURE_CLIENT_ID, and the client secret, certificate or federated token"
}
