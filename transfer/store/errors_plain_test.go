package store

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestPlainErrors(t *testing.T) {
	refused := &net.OpError{Op: "dial", Net: "tcp", Addr: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 9000}, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	for want, e := range map[string]*Error{
		"no such host: s3.example; check the endpoint": {
			Op: "check", Hint: "check the endpoint",
			Err: fmt.Errorf("around: %w", &net.DNSError{Err: "no such host", Name: "s3.example", Server: "10.0.0.2:53", IsNotFound: true}),
		},
		"connection refused (10.0.0.1:9000)": {Op: "check", Err: refused},
		"The bucket does not exist (NoSuchBucket) [request 7]; check its name": {
			Op: "check", Code: "NoSuchBucket", RequestID: "7", Hint: "check its name", Err: asTold("The bucket does not exist."),
		},
		"(Odd)":      {Code: "Odd"},
		"do this":    {Hint: "do this"},
		"The end.":   {Err: asTold("The end.")},
		"HTTP 409 X": {Code: "409", Err: errors.New("HTTP 409 X")},
	} {
		if got := e.Plain(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestPlainErrorHasTheStatusOfAnUnavailableServer(t *testing.T) {
	for want, e := range map[string]*Error{
		"HTTP 503: Try later (SlowDown)": {Status: 503, Code: "SlowDown", Err: asTold("Try later.")},
		"HTTP 429":                       {Status: 429},
		"HTTP 502 Bad Gateway":           {Status: 502, Err: asTold("HTTP 502 Bad Gateway")},
		"Denied":                         {Status: 403, Err: asTold("Denied")},
	} {
		if got := e.Plain(); got != want {
			t.Errorf("Plain() = %q, want %q", got, want)
		}
	}
}

func TestPlainLocations(t *testing.T) {
	for raw, want := range map[string]string{
		"/data/photos": "/data/photos",
		"s3://b/x/?endpoint=http://127.0.0.1:9000&region=r": "s3://b/x/ at http://127.0.0.1:9000",
		"gs://b/a%20b":                          "gs://b/a b",
		"urllist:https://h/list.txt?token=word": "urllist:https://h/list.txt?***",
	} {
		l, err := Parse(raw)
		if err != nil {
			t.Fatal(err)
		}
		if got := l.Plain(); got != want {
			t.Errorf("%s: %s, want %s", raw, got, want)
		}
	}
}

// asTold is an error in a server's own words.
type asTold string

func (e asTold) Error() string { return string(e) }
