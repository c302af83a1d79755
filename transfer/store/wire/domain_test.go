package wire

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/url"
	"testing"
)

func TestDomainHint(t *testing.T) {
	wrongName := &tls.CertificateVerificationError{Err: x509.HostnameError{}}
	unknownName := &net.DNSError{IsNotFound: true}
	for name, c := range map[string]struct {
		bound bool
		err   error
		want  string
	}{
		"no certificate":        {true, wrongName, hintDomainCertificate},
		"mistyped domain":       {true, unknownName, ""},
		"option is missing":     {false, unknownName, hintUnboundDomain},
		"wildcard DNS":          {false, wrongName, hintUnboundDomain},
		"DNS is down":           {false, &net.DNSError{IsTimeout: true}, ""},
		"the proxy's own fault": {true, &net.OpError{Op: "proxyconnect", Err: wrongName}, ""},
	} {
		if got := DomainHint(url.URL{Host: "files.example.com"}, c.bound, ".vendor.example")(c.err); got != c.want {
			t.Errorf("%s: hint = %q, want %q", name, got, c.want)
		}
	}
	if DomainHint(url.URL{Host: "bucket.vendor.example"}, false, ".vendor.example") != nil {
		t.Error("DomainHint() for the vendor's own host is not nil")
	}
}
