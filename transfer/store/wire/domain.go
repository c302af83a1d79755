package wire

import (
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"strings"
)

// Hints for a host name that does not lead to a bucket.
const (
	hintDomainCertificate = "the custom domain has no certificate of its own; upload a certificate for it in the provider's console, " +
		"or start the endpoint with http:// to send data unencrypted"
	hintUnboundDomain = "check the endpoint; if it is a custom domain of the bucket, set bound_domain=true"
)

// DomainHint returns a function for Caller.Hint, for a provider that has the option bound_domain.
// bucketURL is the result of BucketURL, and vendorDomain is the suffix of the vendor's own hosts.
//
// A newly bound domain has no certificate until its owner uploads one
// (https://www.alibabacloud.com/help/en/oss/user-guide/access-oss-by-https-protocol). We believe that
// the server shows that of its public endpoint until then, which some accounts may not use.
func DomainHint(bucketURL url.URL, bound bool, vendorDomain string) func(error) string {
	if bucketURL.Path != "" || strings.HasSuffix(bucketURL.Hostname(), vendorDomain) {
		return nil
	}
	return func(err error) string {
		_, wrongName := errors.AsType[x509.HostnameError](err)
		dns, ok := errors.AsType[*net.DNSError](err)
		unknownName := ok && dns.IsNotFound
		switch {
		case IsProxyFailure(err):
		case bound && wrongName:
			return hintDomainCertificate
		case bound:
		case wrongName, unknownName:
			return hintUnboundDomain
		}
		return ""
	}
}
