package api

import (
	"context"
	"encoding/base64"
	"net/http"
	"net/url"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// reportHandlers serves the outcomes of a job's objects.
type reportHandlers struct {
	jobs  Jobs
	state *localState
}

const (
	maxRecords  = 5000    // per page
	maxKey      = 4 << 10 // in bytes
	maxContinue = 256     // maximum size of a continuation token in bytes
)

// Inquiries queries the records of a job's objects in the spool. The from parameter is a
// continuation token. A page may be short or even empty although its token indicates that more
// follow.
type Inquiries interface {
	// Errors returns up to limit failed keys, failed key ranges and dead links.
	Errors(ctx context.Context, job *fsm.Job, from string, limit int) (*client.ErrorList, error)
	// FirstDeadLinks returns a few of the dead links that Errors lists last.
	FirstDeadLinks(ctx context.Context, job *fsm.Job) ([]client.KeyError, error)
	// FailedURLs returns the URLs among up to limit failed keys, without redacting them.
	FailedURLs(ctx context.Context, job *fsm.Job, from string, limit int) (*client.URLList, error)
	// Records returns up to limit object records.
	Records(ctx context.Context, job *fsm.Job, from string, limit int) (*client.RecordList, error)
	// HistoryRecords returns up to limit records of histories, including those of earlier passes.
	HistoryRecords(ctx context.Context, job *fsm.Job, from string, limit int) (*client.RecordList, error)
	// Totals summarizes one page of records.
	Totals(ctx context.Context, job *fsm.Job, from string) (*client.Totals, error)
	// Trace searches for one key.
	Trace(ctx context.Context, job *fsm.Job, key, from string) (*client.Trace, error)
	// Deletions returns up to limit objects of job.ToDelete, without the first after of them.
	Deletions(ctx context.Context, job *fsm.Job, after int64, limit int) ([]client.Deletion, error)
	// Proof returns the job's signed statement. If that is not ready, Proof starts reading the
	// records and returns the progress.
	Proof(ctx context.Context, job *fsm.Job) (*client.Proof, error)
	// SummaryProof is like Proof, but may omit the root hash, which requires reading every record.
	SummaryProof(ctx context.Context, job *fsm.Job) (*client.Proof, error)
}

// StaleToken returns the error for a continuation token whose listing is no longer current.
func StaleToken() error {
	return problemf(http.StatusConflict, client.CodeConflict, "the listing changed",
		"the job started another pass, or was restarted or retried, after this listing began; start again from the first page")
}

// BadToken returns the error for a malformed continuation token.
func BadToken() error {
	return badRequest("invalid continue token: use the value from the previous page of this listing")
}

// parsePage parses the job ID, continuation token and page size that all record queries share.
func (h *reportHandlers) parsePage(in *request, defaultLimit, maxLimit int) (job *fsm.Job, from string, limit int, err error) {
	if job, err = h.state.job(in.PathValue("id")); err != nil {
		return nil, "", 0, err
	}
	n, err := queryInt(in, "limit", int64(defaultLimit), 1, int64(maxLimit))
	if err != nil {
		return nil, "", 0, err
	}
	if from = in.URL.Query().Get("continue"); len(from) > maxContinue {
		return nil, "", 0, BadToken()
	}
	return job, from, int(n), nil
}

func (h *reportHandlers) listErrors(ctx context.Context, in *request) (*response, error) {
	job, from, limit, err := h.parsePage(in, defaultErrorsPage, maxPage)
	if err != nil {
		return nil, err
	}
	return responseWith(h.jobs.Errors(ctx, job, from, limit))
}

func (h *reportHandlers) listFailedURLs(ctx context.Context, in *request) (*response, error) {
	job, from, limit, err := h.parsePage(in, maxPage, maxRecords)
	if err != nil {
		return nil, err
	}
	return responseWith(h.jobs.FailedURLs(ctx, job, from, limit))
}

func (h *reportHandlers) listRecords(ctx context.Context, in *request) (*response, error) {
	job, from, limit, err := h.parsePage(in, maxPage, maxRecords)
	if err != nil {
		return nil, err
	}
	if in.URL.Query().Get("histories") == "true" {
		return responseWith(h.jobs.HistoryRecords(ctx, job, from, limit))
	}
	return responseWith(h.jobs.Records(ctx, job, from, limit))
}

func (h *reportHandlers) showTotals(ctx context.Context, in *request) (*response, error) {
	job, from, _, err := h.parsePage(in, 1, 1)
	if err != nil {
		return nil, err
	}
	return responseWith(h.jobs.Totals(ctx, job, from))
}

func (h *reportHandlers) traceKey(ctx context.Context, in *request) (*response, error) {
	job, from, _, err := h.parsePage(in, 1, 1)
	if err != nil {
		return nil, err
	}
	key, err := queryKey(in.URL.Query())
	if err != nil {
		return nil, err
	}
	return responseWith(h.jobs.Trace(ctx, job, key, from))
}

// queryKey returns the object key from the key or key_base64 query parameter.
func queryKey(q url.Values) (string, error) {
	key := q.Get("key")
	if q.Has("key_base64") {
		if q.Has("key") {
			return "", badRequest("key and key_base64 are mutually exclusive")
		}
		raw, err := base64.StdEncoding.DecodeString(q.Get("key_base64"))
		if err != nil {
			return "", badRequest("key_base64 is not valid standard base64")
		}
		key = string(raw)
	}
	if key == "" || len(key) > maxKey {
		return "", badRequest("key or key_base64 must specify a key of 1 to %d bytes", maxKey)
	}
	return key, nil
}

func (h *reportHandlers) showProof(ctx context.Context, in *request) (*response, error) {
	job, err := h.state.job(in.PathValue("id"))
	if err != nil {
		return nil, err
	}
	if job.State == fsm.Running || job.State == fsm.Pending {
		return nil, problemWith(http.StatusConflict, client.CodeConflict, "the job has not finished",
			message.New("api.unfinished",
				"%s is %s, so its records are incomplete; its report can be signed once it has finished or is paused", job.ID, job.State))
	}
	if in.URL.Query().Get("summary") == "true" {
		return responseWith(h.jobs.SummaryProof(ctx, job))
	}
	return responseWith(h.jobs.Proof(ctx, job))
}
