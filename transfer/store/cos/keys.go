package cos

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"os"
	"strconv"

	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// keyFinder looks for keys where the vendor's tools and SDKs do: its examples for COS have the first variables, those for all products the
// others; roles are those of https://cloud.tencent.com/document/product/213/4934. A program of the machine's owner can print keys too.
func keyFinder() wire.KeyFinder {
	return wire.KeyFinder{
		Variables: [][]string{
			{"COS_SECRET_ID", "COS_SECRET_KEY", "COS_SESSION_TOKEN"},
			{"COS_SECRETID", "COS_SECRETKEY", "COS_TOKEN"},
			{"TENCENTCLOUD_SECRET_ID", "TENCENTCLOUD_SECRET_KEY", "TENCENTCLOUD_TOKEN", "TENCENTCLOUD_SECURITY_TOKEN"},
		},
		Program: "COS_CREDENTIAL_PROCESS", Role: "COS_CVM_ROLE", Hosts: []string{vendorDomain, newDomain},
		Service: wire.RoleService{
			Base: "http://metadata.tencentyun.com", Path: "/latest/meta-data/cam/security-credentials/", Here: wire.RunsOn("Tencent Cloud"),
		},
		Identity: wire.WebIdentity{
			Role: "TKE_ROLE_ARN", Provider: "TKE_PROVIDER_ID", File: "TKE_WEB_IDENTITY_TOKEN_FILE",
			Base: "https://sts.tencentcloudapi.com", Ask: assumeRole,
		},
	}
}

// assumeRole asks for the keys of a role (https://www.tencentcloud.com/document/product/1150/49454). The request is not signed: the token proves who asks.
func assumeRole(base string, who wire.Identity) (*http.Request, error) {
	document, err := json.Marshal(map[string]string{
		"RoleArn": who.Role, "ProviderId": who.Provider, "WebIdentityToken": who.Token, "RoleSessionName": wire.SessionName,
	})
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequest(http.MethodPost, base+"/", bytes.NewReader(document))
	if err != nil {
		return nil, err
	}
	for name, value := range map[string]string{
		"Authorization": "SKIP", "Content-Type": "application/json", "X-TC-Action": "AssumeRoleWithWebIdentity", "X-TC-Version": "2018-08-13",
		"X-TC-Region": cmp.Or(os.Getenv("TKE_REGION"), "ap-guangzhou"), "X-TC-Timestamp": strconv.FormatInt(who.Now.Unix(), 10),
	} {
		req.Header.Set(name, value)
	}
	return req, nil
}
