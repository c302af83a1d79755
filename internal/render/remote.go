package render

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// Remotes prints a table with one row for each remote. configured describes the server of an s3
// remote that has no endpoint.
func Remotes(w io.Writer, views []remote.View, configured func(remote.View) string) error {
	table := Table{Header: []string{"name", "provider", "endpoint", "credentials"}}
	for _, v := range views {
		table.Add(display.Printable(v.Name), display.Printable(v.Provider), display.Printable(serverText(v, configured)),
			display.Printable(credentialsText(v)))
	}
	_, err := fmt.Fprintln(w, table.String())
	return err
}

// serverText says where a remote's requests go.
func serverText(v remote.View, configured func(remote.View) string) string {
	switch {
	case v.Endpoint != "":
		return v.Endpoint
	case v.Provider == "s3":
		return configured(v)
	case v.Options["account"] != "":
		return "the vendor's, for account " + v.Options["account"]
	case v.Region != "":
		return "the vendor's, in " + v.Region
	}
	return "the vendor's default"
}

// ServerOnNodes describes the server of a cluster's s3 remote that has no endpoint.
func ServerOnNodes(v remote.View) string {
	switch {
	case v.Options[remote.OptionProfile] == "" && v.Options["anonymous"] == "true":
		return s3.AmazonEndpoint(v.Region)
	case v.Options[remote.OptionProfile] == "" && v.AccessKey != "":
		return s3.AmazonEndpoint(v.Region) + ", or a node's AWS configuration for this key"
	}
	return "each node's AWS configuration"
}

// credentialsText says where a remote's credentials come from.
func credentialsText(v remote.View) string {
	text := "default"
	switch {
	case v.SecretKey.IsReference():
		text = string(v.SecretKey)
	case v.SecretKey != "":
		text = "stored"
	case v.Options["anonymous"] == "true":
		text = "anonymous"
	case v.Options[remote.OptionProfile] != "":
		text = "profile " + v.Options[remote.OptionProfile]
	}
	if v.RoleARN != "" {
		text += ", assumes a role"
	}
	return text
}

// Remote prints the settings of a remote, one per line.
func Remote(w io.Writer, v remote.View) error {
	p := Printer{W: w}
	row := func(name, value string) {
		if value != "" {
			p.Line("%-18s %s", name, display.Printable(value))
		}
	}
	row("name", v.Name)
	row("provider", v.Provider)
	row("endpoint", v.Endpoint)
	row("region", v.Region)
	for _, name := range slices.Sorted(maps.Keys(v.Options)) {
		row("option", name+"="+v.Options[name])
	}
	row("credentials", credentialsText(v))
	row("access-key", string(v.AccessKey))
	row("secret-key", string(v.SecretKey))
	row("session-token", string(v.SessionToken))
	row("role-arn", v.RoleARN)
	row("role-external-id", string(v.RoleExternalID))
	row("role-session-name", v.RoleSessionName)
	row("ca-file", certificatesText(v.CA))
	row("fingerprint", fingerprintText(v.Fingerprint))
	row("client-cert", certificatesText(v.ClientCert))
	row("client-key", string(v.ClientKey))
	row("proxy", string(v.Proxy))
	return p.Err
}

func certificatesText(pem string) string {
	if pem == "" {
		return ""
	}
	return display.Plural(int64(strings.Count(pem, "-----BEGIN CERTIFICATE")), "certificate", "certificates")
}

// fingerprintText returns a fingerprint in the form that errors use, whichever form was given.
func fingerprintText(given string) string {
	pin, err := store.Connection{Fingerprint: given}.Pin()
	if err != nil || pin == nil {
		return given
	}
	return fmt.Sprintf("sha256:%x", pin)
}
