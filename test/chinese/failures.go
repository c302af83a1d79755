package chinese

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// The words of the servers in Failures.
const (
	Denied   = "Access Denied"
	noBucket = "The specified bucket does not exist"
	internal = "We encountered an internal error, please try again"
)

// serverError is the message in a response.
type serverError string

// Error implements error.
func (e serverError) Error() string { return string(e) }

// Quotations lists the only English that a Chinese text may have.
var Quotations = []string{Denied, noBucket, internal}

// Failures returns the texts of common errors, as nodes store them. The first is a denied write.
func Failures() (texts []string) {
	const key, place = "a b.jpg", "s3://photos/ at http://127.0.0.1:9000"
	permissions := &store.Permissions{List: "s3:ListBucket", Read: "s3:GetObject", Write: "s3:PutObject", HidesMissing: true}
	denied := func(op string) *store.Error {
		return permissions.Deny(&store.Error{
			Op: op, Key: key, Class: store.Auth, Err: serverError(Denied), Code: "AccessDenied", RequestID: "17A", Hint: wire.HintRights,
		})
	}
	missing := &store.Error{Err: serverError(noBucket), Code: "NoSuchBucket", Hint: wire.HintBucket}
	refused := &store.Error{Hint: "the server is unreachable; check the endpoint", Err: &net.OpError{
		Op: "dial", Addr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9000}, Err: errors.New("connection refused"),
	}}
	for _, err := range []error{
		fmt.Errorf("destination: %w", denied("put")),
		fmt.Errorf("source: %w", denied("open")),
		fmt.Errorf("destination %s: %s", place, missing.Plain()),
		fmt.Errorf("source %s: %s", place, refused.Plain()),
		&store.Error{Op: "list", Status: 500, Err: serverError(internal), Code: "InternalError", RequestID: "17B"},
		&store.Error{Op: "upload part", Key: key, Err: fmt.Errorf("the connection was closed without a response: %w", io.ErrUnexpectedEOF)},
		&store.Error{Op: "put", Key: key, Err: syscall.ENOSPC, Code: "ENOSPC"},
		&store.Error{Op: "open", Key: key, Err: os.ErrPermission, Code: "EACCES"},
		&store.Error{Op: "open", Key: key, Hint: wire.HintArchived, Code: "InvalidObjectState"},
		&store.Error{Op: "verify", Key: key, Err: errors.New("md5 of the data sent is 0a1, but the destination reports 0b2")},
	} {
		texts = append(texts, err.Error())
	}
	return texts
}

// CauseCodes returns every reason for a job to be stalled, blocked or failing. root is the directory of
// the module.
func CauseCodes(t *testing.T, root string) (codes []fsm.CauseCode) {
	t.Helper()
	source, err := os.ReadFile(root + "/fsm/health.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile(`CauseCode = "(\w+)"`).FindAllSubmatch(source, -1) {
		codes = append(codes, fsm.CauseCode(match[1]))
	}
	if len(codes) < 20 {
		t.Fatalf("found the causes %q, want at least 20", codes)
	}
	return codes
}
