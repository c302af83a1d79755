package conf

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestReadHosts(t *testing.T) {
	for in, want := range map[string][]Host{
		"\ufeff# machines\r\n10.0.0.1\r\n\r\n  node-2.example.com:2222 # new\r\n10.0.0.1\r\n": {{Name: "10.0.0.1"}, {Name: "node-2.example.com", Port: 2222}},
		"root@10.0.0.1:22\nops@store_3":                                {{"root", "10.0.0.1", 22}, {User: "ops", Name: "store_3"}},
		"::1\n[::1]\n[fe80::1%eth0]:22\nroot@[::2]":                    {{Name: "::1"}, {Name: "fe80::1%eth0", Port: 22}, {User: "root", Name: "::2"}},
		"\xff\xfe1\x000\x00.\x000\x00.\x000\x00.\x001\x00\r\x00\n\x00": {{Name: "10.0.0.1"}},
	} {
		hosts, err := ReadHosts("workers", []byte(in))
		if diff := cmp.Diff(want, hosts); err != nil || diff != "" {
			t.Errorf("ReadHosts(%q) error = %v, want nil; hosts mismatch (-want +got):\n%s", in, err, diff)
		}
	}
	for in, says := range map[string]string{
		"": "contains no hosts", "# none\n": "contains no hosts", "10.0.0.1 10.0.0.2\n": "workers:1:1", "a=b\n": "is not a valid host name", "a\n-oProxyCommand=x": "workers:2:1",
		"a:0": "is not a valid port", "a:70000": "is not a valid port", "@a": "is not a valid user name",
		"-x@a": "is not a valid user name", "root:hunter2@a": "must not contain passwords",
		"a:22:22": "is not a valid host name", "a/b": "is not a valid host name",
	} {
		hosts, err := ReadHosts("workers", []byte(in))
		if err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("ReadHosts(%q) = %v, %v, want an error containing %q and no password", in, hosts, err, says)
		}
	}
}

func TestGossipAddresses(t *testing.T) {
	hosts, err := ReadHosts("workers", []byte("10.0.0.1\n10.0.0.2:7000\nroot@10.0.0.3:2222\n::1\n[::2]:7000\n"))
	if diff := cmp.Diff([]string{"10.0.0.1", "10.0.0.2:7000", "10.0.0.3", "::1", "[::2]:7000"}, GossipAddresses(hosts)); err != nil || diff != "" {
		t.Errorf("error = %v, want nil; GossipAddresses() mismatch (-want +got):\n%s", err, diff)
	}
}
