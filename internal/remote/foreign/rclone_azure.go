package foreign

import (
	"cmp"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/remote"
)

// The account of Azurite and its key, which are the same in every installation and are published in
// its manual.
const (
	emulatorAccount  = "devstoreaccount1"
	emulatorKey      = "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=="
	emulatorEndpoint = "http://127.0.0.1:10000/" + emulatorAccount
)

func translateRcloneAzure(t *translation) {
	d := &t.def
	d.Provider, d.Endpoint = "azblob", t.word("endpoint")
	t.option("account", t.word("account"))
	key, sasURL, connection := t.secret("key"), t.secret("sas_url"), t.secret("connection_string")
	fromEnvironment, emulator, managed := t.flag("env_auth"), t.flag("use_emulator"), t.flag("use_msi")
	const entra = "run `az login`, or set AZURE_TENANT_ID, AZURE_CLIENT_ID and AZURE_CLIENT_SECRET or AZURE_CLIENT_CERTIFICATE_PATH; " +
		"then run brigade remote add NAME --provider azblob --option account=NAME"
	switch {
	case fromEnvironment:
		t.warnf("env_auth", "unlike in rclone, env_auth does not include the machine's managed identity; to use that, "+
			"run %s", cmdline.New("remote edit", d.Name).With("--option", "managed_identity=true"))
	case emulator:
		d.Endpoint, d.SecretKey = cmp.Or(d.Endpoint, emulatorEndpoint), cmp.Or(key, emulatorKey)
		t.option("account", cmp.Or(d.Options["account"], emulatorAccount))
	case key != "":
		d.SecretKey = key
	case sasURL != "":
		translateSASURL(t, string(sasURL))
	case connection != "":
		translateConnectionString(t, string(connection))
	case managed:
		t.enable("managed_identity", true)
		t.drop("msi_client_id", "set AZURE_CLIENT_ID to this value")
		t.reject("msi_object_id msi_mi_res_id", "select the identity by setting AZURE_CLIENT_ID, and remove this line")
	default:
		t.reject("client_secret client_certificate_path service_principal_file username password use_az", entra)
		t.enable("anonymous", true)
		t.warnf("", "the remote has neither credentials nor env_auth = true, so it is anonymous")
	}
	if d.SecretKey != "" {
		d.AccessKey = remote.Secret(d.Options["account"])
	}
	t.drop("access_tier", "set preserve.storage_class in the job")
	t.drop("delete_snapshots archive_tier_delete", "Brigade does not delete snapshots or archived blobs on its own")
	t.ignore("tenant client_id client_secret client_certificate_path client_certificate_password client_send_certificate_chain " +
		"service_principal_file username password use_az msi_client_id msi_object_id msi_mi_res_id disable_instance_discovery " +
		"copy_concurrency use_copy_blob public_access no_check_container")
}

// translateSASURL splits the URL of an account or a container into the endpoint and the token.
func translateSASURL(t *translation, text string) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || !u.Query().Has("sig") {
		t.failf("sas_url", "sas_url is not a URL with a sig parameter")
		return
	}
	t.def.Endpoint, t.def.SecretKey = u.Scheme+"://"+u.Host, remote.Secret(u.RawQuery)
	account, rest, _ := strings.Cut(u.Hostname(), ".")
	// A DNS zone or "privatelink" may come between the account and "blob".
	if !strings.Contains("."+rest, ".blob.") {
		// An emulator has the account in the path, and a custom domain does not name it at all.
		first, below, _ := strings.Cut(strings.Trim(u.Path, "/"), "/")
		if below == "" && u.Query().Get("sr") == "c" {
			first = "" // the container
		}
		account = cmp.Or(t.def.Options["account"], first)
		switch account {
		case "":
			t.failf("sas_url", "sas_url does not name the storage account; add a line such as account = NAME")
		case first:
			t.def.Endpoint += "/" + first
		}
	}
	t.option("account", account)
}

// translateConnectionString translates the NAME=VALUE pairs that the Azure portal shows.
func translateConnectionString(t *translation, text string) {
	pairs := map[string]string{}
	for pair := range strings.SplitSeq(text, ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
		pairs[strings.ToLower(name)] = value
	}
	account, endpoint := pairs["accountname"], pairs["blobendpoint"]
	if u, err := url.Parse(endpoint); err == nil && account == "" {
		account, _, _ = strings.Cut(u.Hostname(), ".")
	}
	if endpoint == "" {
		endpoint = cmp.Or(pairs["defaultendpointsprotocol"], "https") + "://" + account + ".blob." + cmp.Or(pairs["endpointsuffix"], "core.windows.net")
	}
	secret := cmp.Or(pairs["accountkey"], pairs["sharedaccesssignature"])
	if account == "" || secret == "" || strings.ContainsAny(account+endpoint, "= ") {
		t.failf("connection_string", "connection_string needs an account, and an AccountKey or a SharedAccessSignature, separated by semicolons")
	}
	t.def.Endpoint, t.def.SecretKey = strings.TrimSuffix(endpoint, "/"), t.literal("connection_string", secret)
	t.option("account", account)
}
