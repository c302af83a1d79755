package oss

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// keyFinder looks for keys where the vendor's tools do
// (https://aliyun.github.io/elastic-compute-control-cli/docs/credentials/ecs-ram-role), and in what a program of the machine's owner prints.
func keyFinder() wire.KeyFinder {
	return wire.KeyFinder{
		Variables: [][]string{
			{"OSS_ACCESS_KEY_ID", "OSS_ACCESS_KEY_SECRET", "OSS_SESSION_TOKEN"},
			{"ALIBABA_CLOUD_ACCESS_KEY_ID", "ALIBABA_CLOUD_ACCESS_KEY_SECRET", "ALIBABA_CLOUD_SECURITY_TOKEN"},
		},
		Program: "OSS_CREDENTIAL_PROCESS", Role: "ALIBABA_CLOUD_ECS_METADATA", NoRole: "ALIBABA_CLOUD_ECS_METADATA_DISABLED", Hosts: []string{vendorDomain},
		Service: wire.RoleService{
			Base: "http://100.100.100.200", Path: "/latest/meta-data/ram/security-credentials/", Session: "X-Aliyun-Ecs-Metadata-Token",
			Here: wire.RunsOn("Alibaba Cloud"),
		},
		Identity: wire.WebIdentity{
			Role: "ALIBABA_CLOUD_ROLE_ARN", Provider: "ALIBABA_CLOUD_OIDC_PROVIDER_ARN", File: "ALIBABA_CLOUD_OIDC_TOKEN_FILE",
			Base: "https://sts" + vendorDomain, Ask: assumeRole,
		},
	}
}

// assumeRole asks for the keys of a role (https://help.aliyun.com/en/ram/developer-reference/api-sts-2015-04-01-assumerolewithoidc).
// The request is not signed: the token proves who asks.
func assumeRole(base string, who wire.Identity) (*http.Request, error) {
	query := url.Values{"Action": {"AssumeRoleWithOIDC"}, "Version": {"2015-04-01"}, "Format": {"JSON"}, "Timestamp": {who.Now.UTC().Format(time.RFC3339)}}
	form := url.Values{"RoleArn": {who.Role}, "OIDCProviderArn": {who.Provider}, "OIDCToken": {who.Token}, "RoleSessionName": {wire.SessionName}}
	req, err := http.NewRequest(http.MethodPost, base+"/?"+query.Encode(), strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return req, nil
}
