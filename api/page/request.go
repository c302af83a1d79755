package page

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
)

// newAPIRequest returns an in-process API request on behalf of a visitor.
func (p *Page) newAPIRequest(ctx context.Context, r *http.Request, who *visitor, method, path string, body []byte) *http.Request {
	in, err := http.NewRequestWithContext(ctx, method, path, bytes.NewReader(body))
	if err != nil { // only happens if the path is invalid
		in, _ = http.NewRequestWithContext(ctx, method, "/v1", nil)
	}
	in.RemoteAddr, in.Host, in.RequestURI = r.RemoteAddr, r.Host, path
	in.Header.Set("Authorization", "Bearer "+who.bearer)
	if last := r.Header.Get("Last-Event-ID"); last != "" {
		in.Header.Set("Last-Event-ID", last)
	}
	return in
}

// responseBuffer is an http.ResponseWriter that captures an in-process API response.
type responseBuffer struct {
	header http.Header
	status int
	body   bytes.Buffer
}

// Header implements http.ResponseWriter.
func (a *responseBuffer) Header() http.Header { return a.header }

// WriteHeader implements http.ResponseWriter.
func (a *responseBuffer) WriteHeader(status int) {
	a.status = cmp.Or(a.status, status)
}

// Write implements http.ResponseWriter.
func (a *responseBuffer) Write(text []byte) (int, error) {
	a.WriteHeader(http.StatusOK)
	return a.body.Write(text)
}

// get fetches an API document with the visitor's token.
func (p *Page) get(r *http.Request, who *visitor, path string, into any) error {
	_, err := p.call(r, who, http.MethodGet, path, nil, nil, into)
	return err
}

// call sends a request to the API. An error response is returned as a *client.Problem.
func (p *Page) call(r *http.Request, who *visitor, method, path string, header map[string]string, body, into any) (http.Header, error) {
	text, isEncoded := body.([]byte)
	if body != nil && !isEncoded {
		var err error
		if text, err = json.Marshal(body); err != nil {
			return nil, fmt.Errorf("encode API request: %w", err)
		}
	}
	in := p.newAPIRequest(r.Context(), r, who, method, path, text)
	if body != nil {
		in.Header.Set("Content-Type", wire.MediaJSON)
	}
	for name, value := range header {
		in.Header.Set(name, value)
	}
	a := &responseBuffer{header: http.Header{}}
	p.cfg.API.ServeHTTP(a, in)
	if strings.HasPrefix(a.header.Get("Content-Type"), wire.MediaProblem) {
		var problem client.Problem
		if err := json.Unmarshal(a.body.Bytes(), &problem); err != nil {
			return nil, fmt.Errorf("decode API response: %w", err)
		}
		return nil, &problem
	}
	if into == nil {
		return a.header, nil
	}
	if err := json.Unmarshal(a.body.Bytes(), into); err != nil {
		return nil, fmt.Errorf("decode API response: %w", err)
	}
	return a.header, nil
}
