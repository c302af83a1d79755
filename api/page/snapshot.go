package page

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/bucketbrigade/brigade/api/client"
)

// attachmentWriter streams a successful API response to the browser as a file. It holds back any
// other response, so that the browser does not save an error as a backup.
type attachmentWriter struct {
	responseBuffer
	browser http.ResponseWriter
	name    string
}

// Write implements http.ResponseWriter.
func (a *attachmentWriter) Write(data []byte) (int, error) {
	a.WriteHeader(http.StatusOK)
	if a.status != http.StatusOK {
		return a.body.Write(data)
	}
	a.browser.Header().Set("Content-Type", a.header.Get("Content-Type"))
	a.browser.Header().Set("Content-Disposition", "attachment; filename="+a.name)
	return a.browser.Write(data)
}

// Unwrap lets the API extend the deadlines of the browser's connection.
func (a *attachmentWriter) Unwrap() http.ResponseWriter { return a.browser }

func downloadSnapshot(x *exchange) error {
	out := &attachmentWriter{responseBuffer{header: http.Header{}}, x.w, x.p.cfg.Now().UTC().Format("brigade-20060102-150405.snapshot")}
	x.p.cfg.API.ServeHTTP(out, x.p.newAPIRequest(x.r.Context(), x.r, x.who, http.MethodGet, "/v1/snapshot", nil))
	if out.status == http.StatusOK {
		return nil
	}
	problem := &client.Problem{}
	if err := json.Unmarshal(out.body.Bytes(), problem); err != nil {
		return fmt.Errorf("decode API response: %w", err)
	}
	return problem
}
