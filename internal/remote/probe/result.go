package probe

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Status is the outcome of a check.
type Status string

// The outcomes of a check.
const (
	Passed  Status = "passed"
	Adapted Status = "adapted" // the server deviates, and jobs allow for that; only in a Full test
	Warning Status = "warning" // something is wrong, but jobs can work
	Failed  Status = "failed"
	Skipped Status = "skipped" // the check did not run, or its result is unknown
)

// The names of the checks. They appear in JSON output, so they must not change.
const (
	Settings    = "settings"
	DNS         = "dns"
	Connect     = "connect"
	Proxy       = "proxy"
	TLS         = "tls"
	Clock       = "clock"
	Credentials = "credentials"
	ListBuckets = "list buckets"
	Bucket      = "bucket"
	List        = "list"
	Read        = "read"
	Write       = "write"
	Multipart   = "multipart"
	ListUploads = "list uploads"
	AbortUpload = "abort upload"
	Delete      = "delete"
)

// order lists the checks as they appear in a Result.
var order = []string{
	Settings, DNS, Connect, Proxy, TLS, Clock, Credentials,
	ListBuckets, Bucket, List, Read, Write, Multipart, ListUploads, AbortUpload, Delete,
}

// Check is the result of one check.
type Check struct {
	Name   string `json:"name"`
	Status Status `json:"status"`
	Detail string `json:"detail"`        // what was found, or why the check was skipped
	Fix    string `json:"fix,omitempty"` // how to correct a failure or a warning
	// More holds further findings, none of which is more severe than Detail.
	More []string `json:"more,omitempty"`
	// Message and FixMessage are Detail and Fix as codes. They may be nil.
	Message, FixMessage *message.Message `json:"-"`
	// Codes holds the codes of a failure, as returned by reasoncode.Join.
	Codes string `json:"-"`
}

// Result holds the results of all checks. It contains no secrets.
type Result struct {
	// OK is set if the test ran to its end and no check failed.
	OK     bool    `json:"ok"`
	Checks []Check `json:"checks"`
	// Left describes the test objects and uploads that may still exist, with their full keys.
	Left []string `json:"left,omitempty"`
	// Options holds the URL options that the server needs, as NAME=VALUE.
	Options []string `json:"options,omitempty"`
}

// Check returns the check with the given name, or the zero value if there is none.
func (r Result) Check(name string) Check {
	if i := slices.IndexFunc(r.Checks, func(c Check) bool { return c.Name == name }); i >= 0 {
		return r.Checks[i]
	}
	return Check{}
}

// Connection summarizes the test of a location without a bucket. If ok is false, text is the first failure
// and its fix. Jobs need not list buckets, so being unable to is not a failure.
func (r Result) Connection() (text string, codes reasoncode.Set, ok bool) {
	for _, c := range r.Checks {
		text = strings.TrimSuffix(c.Detail+"; "+c.Fix, "; ")
		codes = reasoncode.OfError(c.Codes, text)
		switch {
		case c.Name == ListBuckets && c.Status == Passed:
			return "connected: " + c.Detail, nil, true
		case c.Status != Failed:
		case codes.Has(reasoncode.NoBucketList):
			return "the connection was not tested, because " + c.Detail, nil, true
		case codes.Has(reasoncode.BucketListDenied):
			return "connected; these credentials may not list buckets, so always name a bucket", nil, true
		default:
			return text, codes, false
		}
	}
	return "the test of the connection did not finish", nil, false
}

// WriteText writes one line for each check, followed by a summary.
func (r Result) WriteText(w io.Writer) error {
	var b strings.Builder
	counts := map[Status]int{}
	for _, c := range r.Checks {
		counts[c.Status]++
		status := string(c.Status)
		if c.Status == Failed {
			status = "FAILED"
		}
		fmt.Fprintf(&b, "%-13s %-8s %s\n", printable(c.Name), printable(status), printable(c.Detail))
		for _, text := range c.More {
			fmt.Fprintf(&b, "%-22s %s\n", "", printable(text))
		}
		if c.Fix != "" {
			fmt.Fprintf(&b, "%-22s fix: %s\n", "", printable(c.Fix))
		}
	}
	for _, option := range r.Options {
		fmt.Fprintf(&b, "option to set: %s\n", printable(option))
	}
	for _, left := range r.Left {
		fmt.Fprintf(&b, "left behind: %s\n", printable(left))
	}
	fmt.Fprintf(&b, "\n%d passed, %d failed, %d with warnings, %d skipped\n", counts[Passed]+counts[Adapted], counts[Failed], counts[Warning], counts[Skipped])
	_, err := io.WriteString(w, b.String())
	return err
}

// printable makes text from a server or a node safe for one line of a terminal.
func printable(text string) string { return display.EscapeControls(display.OneLine(text)) }

// checks collects results by name. The first result for a name stays.
type checks map[string]Check

func (c checks) set(name string, status Status, detail, fix *message.Message, codes ...reasoncode.Code) {
	if _, done := c[name]; !done {
		c[name] = Check{
			Name: name, Status: status, Detail: detail.String(), Fix: fix.String(),
			Message: detail, FixMessage: fix, Codes: reasoncode.Join(codes...),
		}
	}
}

func (c checks) pass(name string, detail *message.Message) { c.set(name, Passed, detail, nil) }

func (c checks) skip(reason *message.Message, names ...string) {
	for _, name := range names {
		c.set(name, Skipped, reason, nil)
	}
}

// fail records err. fix is used if the error has no hint of its own.
func (c checks) fail(name string, err error, fix *message.Message) {
	detail, hint := describe(err)
	if hint != nil {
		fix = hint
	}
	code := remote.WrongKeyCode(err)
	if errors.Is(err, store.ErrNoBucketList) {
		code = reasoncode.NoBucketList
	}
	c.set(name, Failed, detail, fix, code)
}

// firstFailure returns the name of the first check that failed, apart from those in except, or "".
func (c checks) firstFailure(except ...string) string {
	for _, name := range order {
		if c[name].Status == Failed && !slices.Contains(except, name) {
			return name
		}
	}
	return ""
}

// describe splits an error into its cause and its hint, with secrets redacted.
func describe(err error) (cause, hint *message.Message) {
	e, ok := errors.AsType[*store.Error](err)
	if !ok {
		e = &store.Error{Err: err}
	}
	bare := *e
	bare.Hint = ""
	return message.Stored(bare.Plain()), message.Stored((&store.Error{Hint: e.Hint}).Plain())
}

func hintOf(err error) string {
	if e, ok := errors.AsType[*store.Error](err); ok {
		return e.Hint
	}
	return ""
}
