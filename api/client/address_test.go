package client

import (
	"strings"
	"testing"
)

func TestEndpoint(t *testing.T) {
	bare, pinned := testToken, testToken.For([32]byte{1})
	for _, test := range []struct {
		addr  string
		token Token
		want  string // or what the error says
	}{
		{"127.0.0.1:7460", bare, "http://127.0.0.1:7460"},
		{"127.0.0.1:7460", pinned, "http://127.0.0.1:7460"},
		{"localhost:7460", pinned, "http://localhost:7460"},
		{"[::1]:7460", pinned, "http://[::1]:7460"},
		{"https://127.0.0.1:7460", pinned, "https://127.0.0.1:7460"},
		{"10.0.0.1:7460", pinned, "https://10.0.0.1:7460"},
		{"node:7460", pinned, "https://node:7460"},
		{"10.0.0.1:7460", bare, "does not identify the cluster's CA"},
		{"https://node", bare, "https://node"},
		{"http://10.0.0.1:7460", pinned, "unencrypted"},
		{"http://localhost.example.com:7460", pinned, "unencrypted"},
		{"https://node:1?x=y", pinned, "expected HOST:PORT"},
		{"https://node:1#x", pinned, "expected HOST:PORT"},
		{"https://node:1/v1", pinned, "expected HOST:PORT"},
		{"ftp://node:1", pinned, "expected HOST:PORT"},
		{"https://", pinned, "expected HOST:PORT"},
		{"https://node:x", pinned, "expected HOST:PORT"},
		{"https://user:password@node:1", pinned, `"…@node:1"`},
		{"https://node:1/", pinned, "https://node:1"},
		{"localhost", pinned, "has no port"},
	} {
		u, err := parseAddress(test.addr, test.token)
		got := ""
		if err != nil {
			got = err.Error()
		} else {
			got = u.String()
		}
		if !strings.Contains(got, test.want) || (err == nil) != strings.HasPrefix(test.want, "http") {
			t.Errorf("%s, pinned %v: %s, want %s", test.addr, test.token == pinned, got, test.want)
		}
	}
}
