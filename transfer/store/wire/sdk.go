package wire

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// SDKHost is the placeholder host with which vendor SDKs are configured. No request goes there,
// because SDKTransport replaces the URL with the provider's.
const SDKHost = "sdk.invalid"

// SDKTransport is the HTTP transport for a vendor's SDK. It accepts only requests that are made
// within Ask.
type SDKTransport struct{}

// sdkCall holds the state of one call to Ask.
type sdkCall struct {
	calls       *Caller
	about       Request
	root        string
	response    http.Header
	responseErr error // the classified error from the response, if any
}

type sdkCallKey struct{}

// Ask performs an infrequent operation with a vendor's SDK. The SDK builds the query and body and
// parses the response, while c supplies the URL, signature, connection, timeouts and error
// classification. call must invoke the SDK with the context that it receives. r identifies the
// operation and key, and may add headers. root is the expected root element of the response, or ""
// to accept any body.
func Ask[Answer any](ctx context.Context, c *Caller, r Request, root string, call func(ctx context.Context) (Answer, error)) (out Answer, err error) {
	q := &sdkCall{calls: c, about: r, root: root}
	err = store.CatchPanic(func() (err error) {
		out, err = call(context.WithValue(ctx, sdkCallKey{}, q))
		return err
	})
	switch {
	case q.responseErr != nil:
		err = q.responseErr
	case err != nil && q.response != nil:
		err = Malformed(r.Op, r.Key, c.RequestID(q.response), err)
	}
	return out, Wrap(ctx, r.Op, r.Key, err)
}

// RoundTrip implements http.RoundTripper.
func (SDKTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	q, ok := req.Context().Value(sdkCallKey{}).(*sdkCall)
	if !ok {
		return nil, errors.New("unexpected SDK request outside wire.Ask")
	}
	resp, err := q.send(req)
	q.responseErr = err
	return resp, err
}

// Do calls RoundTrip. It is for SDKs that expect an HTTP client.
func (t SDKTransport) Do(req *http.Request) (*http.Response, error) { return t.RoundTrip(req) }

func (q *sdkCall) send(req *http.Request) (*http.Response, error) {
	ctx, r := req.Context(), q.about
	r.Method, r.Query, r.Header = req.Method, sortedQuery(req.URL.RawQuery), r.Header.Clone()
	if r.Header == nil {
		r.Header = make(http.Header, 8)
	}
	for name, values := range req.Header {
		switch name = http.CanonicalHeaderKey(name); {
		case name == "User-Agent", name == "Content-Length", r.Header[name] != nil:
		default:
			r.Header[name] = values
		}
	}
	if req.Body != nil {
		document, err := io.ReadAll(Bounded(req.Body))
		if err != nil {
			return nil, Wrap(ctx, r.Op, r.Key, err)
		}
		if len(document) > 0 {
			r.Document = document
		}
	}
	resp, err := q.calls.Do(ForDocument(ctx), r)
	if err != nil {
		return nil, err
	}
	q.response = resp.Header
	data, err := ReadDocument(resp)
	if err != nil {
		return nil, Wrap(ctx, r.Op, r.Key, err)
	}
	data = bytes.TrimSpace(data) // servers send white space as a keepalive during long operations
	if bytes.HasPrefix(data, []byte("<")) {
		data = RepairXML(data)
	}
	if q.calls.Failed != nil && q.calls.Failed(data) {
		return nil, q.calls.Fault(r.Op, r.Key, &ResponseError{Status: http.StatusInternalServerError, Header: resp.Header, Body: data})
	}
	if root := rootOf(xml.NewDecoder(bytes.NewReader(data))).Name.Local; q.root != "" && root != q.root {
		return nil, Malformed(r.Op, r.Key, q.calls.RequestID(resp.Header), fmt.Errorf("the root element is %q, expected %s", Truncate(root, 50), q.root))
	}
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(data)), int64(len(data))
	return resp, nil
}

// sortedQuery normalizes a query for signing: it sorts the parameters, and drops the "=" from those
// without a value.
func sortedQuery(raw string) string {
	pairs := strings.FieldsFunc(strings.ReplaceAll(raw, "+", "%20"), func(c rune) bool { return c == '&' })
	for i := range pairs {
		pairs[i] = strings.TrimSuffix(pairs[i], "=")
	}
	slices.SortFunc(pairs, func(a, b string) int {
		a, _, _ = strings.Cut(a, "=")
		b, _, _ = strings.Cut(b, "=")
		return strings.Compare(a, b)
	})
	return strings.Join(pairs, "&")
}

// rootOf reads a document up to its root element, which has no name if there is none.
func rootOf(d *xml.Decoder) xml.StartElement {
	for {
		token, err := d.Token()
		if e, ok := token.(xml.StartElement); ok || err != nil {
			return e
		}
	}
}
