package page

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	recordsPerPage      = "5000"
	maxExampleKeys      = 20 // example keys for each group in a report
	chunkSize           = 64 << 10
	downloadIdleTimeout = 2 * time.Minute // how long a browser may stop reading a download
)

// deadlineWriter writes a long response with an idle timeout. Without it, a browser that stops
// reading would hold the download's resources forever.
type deadlineWriter struct {
	w  io.Writer
	rc *http.ResponseController
}

// Write implements io.Writer. It extends the deadline for each chunk, because a report may be large
// and the connection slow.
func (p *deadlineWriter) Write(text []byte) (written int, err error) {
	for piece := range slices.Chunk(text, chunkSize) {
		p.extend()
		n, err := p.w.Write(piece)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// extend resets the write deadline. It ignores the error from a connection that does not support
// deadlines.
func (p *deadlineWriter) extend() { _ = p.rc.SetWriteDeadline(time.Now().Add(downloadIdleTimeout)) }

// download serves a job's report, object records or failed keys as a file.
func (p *Page) download(w http.ResponseWriter, r *http.Request) {
	who, err := p.visitor(r)
	if errors.Is(err, errSignedOut) {
		p.signInForm(w, r, http.StatusOK, "")
		return
	}
	write := map[string]func(*http.Request, *visitor, io.Writer) error{
		"report.json": p.writeReport, "records.jsonl": p.writePages("records"), "failed.jsonl": p.writePages("errors"),
	}[r.PathValue("file")]
	if r.PathValue("file") == signedReport && p.cfg.ReportIn != nil && err == nil {
		write, err = p.signedReportWriter(r, who)
	}
	if r.PathValue("file") == failedURLs && err == nil {
		write, err = p.failedURLsWriter(r, who)
	}
	if err == nil && write == nil {
		err = &client.Problem{Title: "file not found", Status: http.StatusNotFound}
	}
	if err == nil {
		// check the job first: errors cannot be reported once the response has started
		err = p.get(r, who, jobPath(r.PathValue("id")), &client.Job{})
	}
	if err != nil {
		p.sendError(w, r, who, err)
		return
	}
	to := &deadlineWriter{w, http.NewResponseController(w)}
	// When the read deadline expires, the server assumes that the browser has disconnected.
	_ = to.rc.SetReadDeadline(time.Time{})
	to.extend()
	h := w.Header()
	h.Set("Content-Type", wire.MediaBytes)
	h.Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": r.PathValue("id") + "-" + r.PathValue("file")}))
	_ = to.rc.Flush() // show the download in the browser immediately
	out := bufio.NewWriterSize(to, chunkSize)
	err = errors.Join(write(r, who, out), out.Flush())
	// Allow time for the final chunk, which the server writes after the handler returns.
	to.extend()
	if err != nil {
		p.cfg.Logger.Warn("download interrupted", "path", r.URL.Path, "error", err)
		panic(http.ErrAbortHandler) // so that the browser sees an incomplete download
	}
}

const (
	signedReport = "report.html"
	proofPoll    = 500 * time.Millisecond // interval between polls for a proof
)

// signedReportWriter requests a job's signed statement and returns a function that writes the
// report. A rejection is returned immediately. The function waits until the records have been read,
// which takes a while for a large job.
func (p *Page) signedReportWriter(r *http.Request, who *visitor) (func(*http.Request, *visitor, io.Writer) error, error) {
	lang := cmp.Or(r.URL.Query().Get("lang"), languageOf(r))
	if !slices.Contains(languages(), lang) {
		return nil, &client.Problem{Title: "unknown language; allowed: en, zh", Status: http.StatusBadRequest}
	}
	path := jobPath(r.PathValue("id")) + "/proof?summary=true"
	proof := &client.Proof{}
	if err := p.get(r, who, path, proof); err != nil {
		return nil, err
	}
	return func(r *http.Request, who *visitor, w io.Writer) error {
		for proof.Statement == "" {
			if !tick.Sleep(r.Context(), proofPoll) {
				return r.Context().Err()
			}
			if err := p.get(r, who, path, proof); err != nil {
				return err
			}
		}
		text, err := p.cfg.ReportIn(proof, lang)
		if err != nil {
			return err
		}
		_, err = w.Write(text)
		return err
	}, nil
}

// writePages returns a function that writes every page of a list as JSON Lines. If some records
// could not be read, a final line with the key "missing" describes them.
func (p *Page) writePages(list string) func(*http.Request, *visitor, io.Writer) error {
	return func(r *http.Request, who *visitor, w io.Writer) error {
		var missing client.Missing
		for from := ""; ; {
			var page struct {
				Records, Errors []json.RawMessage
				Continue        string
				Missing         *client.Missing
			}
			query := url.Values{"limit": {recordsPerPage}}
			if list == "errors" {
				query.Set("limit", "1000")
			}
			if from != "" {
				query.Set("continue", from)
			}
			if err := p.get(r, who, jobPath(r.PathValue("id"))+"/"+list+"?"+query.Encode(), &page); err != nil {
				return err
			}
			for _, line := range append(page.Records, page.Errors...) {
				if _, err := w.Write(append(line, '\n')); err != nil {
					return err
				}
			}
			missing.Add(page.Missing)
			from = page.Continue
			switch {
			case from != "":
			case missing.Records > 0:
				return json.NewEncoder(w).Encode(map[string]any{"missing": missing})
			default:
				return nil
			}
		}
	}
}

// writeReport writes a job's totals, with the evidence summed over all pages of records, and its timeline.
func (p *Page) writeReport(r *http.Request, who *visitor, w io.Writer) error {
	shows := map[string]any{}
	var missing client.Missing
	for from := ""; ; {
		var page map[string]any
		query := url.Values{}
		if from != "" {
			query.Set("continue", from)
		}
		var text json.RawMessage
		if err := p.get(r, who, jobPath(r.PathValue("id"))+"/report?"+query.Encode(), &text); err != nil {
			return err
		}
		var unread struct{ Missing *client.Missing }
		if err := errors.Join(json.Unmarshal(text, &page), json.Unmarshal(text, &unread)); err != nil {
			return err
		}
		missing.Add(unread.Missing)
		shows, _ = sumDocuments(shows, page["evidence"]).(map[string]any)
		if shows == nil {
			shows = map[string]any{}
		}
		if from, _ = page["continue"].(string); from != "" {
			continue
		}
		page["evidence"] = shows
		if missing.Records > 0 {
			page["missing"] = missing
		}
		var events client.Timeline
		if p.get(r, who, jobPath(r.PathValue("id"))+"/timeline", &events) == nil { // The records are complete without it.
			page["timeline"] = events.Events
		}
		enc := json.NewEncoder(w)
		enc.SetIndent("", "  ")
		enc.SetEscapeHTML(false)
		return enc.Encode(page)
	}
}

// sumDocuments merges two JSON values. It adds numbers, concatenates lists up to maxExampleKeys
// items, and merges objects recursively.
func sumDocuments(a, b any) any {
	switch b := b.(type) {
	case float64:
		n, _ := a.(float64)
		return n + b
	case []any:
		have, _ := a.([]any)
		return append(have, b[:min(len(b), max(0, maxExampleKeys-len(have)))]...)
	case map[string]any:
		sum, _ := a.(map[string]any)
		if sum == nil {
			sum = map[string]any{}
		}
		for name, value := range b {
			sum[name] = sumDocuments(sum[name], value)
		}
		return sum
	case nil:
		return a
	}
	return b
}
