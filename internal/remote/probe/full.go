package probe

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/conformance"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Full is a test of all behaviors that jobs rely on. It works in a directory of its own.
type Full struct {
	// Progress, if not nil, is called with the name of each topic as its checks begin.
	Progress func(topic string)

	stores store.Registry
	cfg    store.Config
	opts   Options
}

// NewFull prepares a test below the location in cfg. It sends no request.
func NewFull(stores store.Registry, cfg store.Config, timeout time.Duration) *Full {
	cfg.Location.Path = wire.Folder(cfg.Location.Path) + "brigade-test-" + strings.ToLower(rand.Text()[:10]) + "/"
	cfg.Location.Options = maps.Clone(cfg.Location.Options)
	cfg.Role, cfg.Concurrency, cfg.Nonce = store.RoleDestination, cleaners, fmt.Sprintf("%x", rand.Text()[:16])
	return &Full{stores: stores, cfg: cfg, opts: Options{Write: true, Timeout: cmp.Or(timeout, DefaultTimeout)}}
}

// Plan describes what Run will write.
func (f *Full) Plan() string {
	return fmt.Sprintf("This test writes about 1,400 small objects and 60 MiB of large ones under\n  %s\n"+
		"It sends about 5,000 requests, and deletes what it has written, including versions.\n"+
		"It changes nothing else, and makes nothing public, locked or archived.\n", printable(f.cfg.Location.Plain()))
}

// Run runs the checks of the function Run, and then the conformance checks that their results allow.
// If ctx is canceled, it still deletes what it has written.
func (f *Full) Run(ctx context.Context) Result {
	p := newProber(f.stores, f.cfg, f.opts)
	p.refusesLocks = true
	result := p.result(ctx)
	r := &fullRun{Full: f, base: conformance.Harness{CreatesDespiteETag: true, ClockOffset: p.clockOffset, Retries: true}}
	r.versioned = p.versioned || p.probeObject.Features&store.FeatureVersions != 0
	if p.wroteAny {
		// The first objects show whether the many that follow could be removed.
		result.Left = r.sweep(ctx, result.Left)
	}
	// Only the checks that start uploads depend on the calls for them.
	if p.checks[Multipart].Status == Failed || p.checks[AbortUpload].Status == Failed {
		r.base.NoUploads = "uploads cannot be completed or aborted"
	}
	skipped, failure := "", p.firstFailure(Multipart, ListUploads, AbortUpload)
	switch {
	case ctx.Err() != nil:
		skipped = "the test was interrupted"
	case failure != "":
		skipped = fmt.Sprintf("the %s check failed", failure)
	case len(result.Left) > 0:
		result.OK, skipped = false, "the first test objects could not be removed; use a bucket without versioning, or allow deleting versions"
	}
	if m := p.probeObject.Meta; m != nil && m.Class.Tier != "" && m.Class.Tier != store.TierStandard {
		// The bucket's default class has a minimum billing period.
		r.base.Class = p.standardClass
	}
	for _, topic := range conformance.Topics() {
		row := Check{Name: topic, Status: Skipped, Detail: skipped}
		if skipped == "" {
			row = r.checkTopic(ctx, topic)
		}
		result.OK = result.OK && row.Status != Failed && ctx.Err() == nil
		result.Checks = append(result.Checks, row)
	}
	if skipped == "" {
		result.Left = r.sweep(ctx, r.left)
		result.OK = result.OK && len(result.Left) == 0
	}
	result.Options = r.options
	return result
}

// fullRun holds the state of one call of Full.Run.
type fullRun struct {
	*Full
	base      conformance.Harness // without a store
	versioned bool                // the bucket keeps the versions of deleted objects
	attempts  int                 // the number of directories that checks have used
	reported  []string            // the texts of the findings so far
	options   []string            // the URL options that the server needs
	left      []string            // see Result.Left
}

// maxFindings is the number of findings of one topic that the result describes.
const maxFindings = 4

// checkTopic runs the checks of a topic and sums them up.
func (r *fullRun) checkTopic(ctx context.Context, topic string) Check {
	if r.Progress != nil && ctx.Err() == nil {
		r.Progress(topic)
	}
	row := Check{Name: topic, Status: Skipped}
	var findings []conformance.Finding
	for _, c := range conformance.Checks() {
		if c.Topic != topic {
			continue
		}
		outcome := r.checkPatiently(ctx, c)
		switch {
		case ctx.Err() != nil:
			return Check{Name: topic, Status: Skipped, Detail: "the test was interrupted"}
		case outcome.Lacks == "":
			row.Status, row.Detail = Passed, "works"
		case row.Detail == "":
			row.Detail = "does not apply: " + outcome.Lacks
		}
		for _, f := range outcome.Findings {
			if f.Severity == conformance.Failed || !slices.Contains(r.reported, f.Text) {
				r.reported, findings = append(r.reported, f.Text), append(findings, f)
			}
		}
	}
	if len(findings) == 0 {
		return row
	}
	slices.SortStableFunc(findings, func(a, b conformance.Finding) int { return int(b.Severity - a.Severity) })
	row.Status = map[conformance.Severity]Status{
		conformance.WorkedAround: Adapted, conformance.Limited: Warning, conformance.Failed: Failed,
	}[findings[0].Severity]
	var texts []string
	for _, f := range findings[:min(len(findings), maxFindings)] {
		texts = append(texts, (&store.Error{Err: errors.New(f.Text)}).Plain())
	}
	if more := len(findings) - maxFindings; more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more", more))
	}
	row.Detail, row.More = texts[0], texts[1:]
	if row.Status == Failed {
		row.Fix = cmp.Or(hintOf(findings[0].Err), "jobs may fail on this server; please include this output in a bug report")
	}
	return row
}

// checkPatiently runs a check, and repeats it once if a job would have recovered from its failure.
func (r *fullRun) checkPatiently(ctx context.Context, c conformance.Check) conformance.Outcome {
	outcome := r.check(ctx, c)
	failed := func(f conformance.Finding) bool { return f.Severity == conformance.Failed }
	disordered := func(f conformance.Finding) bool { return errors.Is(f.Err, store.ErrListOrder) }
	var adapted string
	switch {
	case slices.ContainsFunc(outcome.Findings, disordered) && len(r.options) == 0:
		r.cfg = unordered(r.cfg)
		r.options = append(r.options, wire.OptionListOrder+"="+string(wire.ListNone))
		adapted = "the server does not list keys in byte order, so jobs sort the whole listing, and sync deletes nothing when it is the source"
	case outcome.Retried != nil: // The failed attempt may have taken effect, which checks do not expect.
		adapted = "a request had to be repeated: " + outcome.Retried.Error()
	default:
		return outcome
	}
	if slices.ContainsFunc(outcome.Findings, failed) {
		outcome = r.check(ctx, c)
	}
	if !slices.ContainsFunc(outcome.Findings, failed) {
		outcome.Findings = append(outcome.Findings, conformance.Finding{Severity: conformance.WorkedAround, Text: adapted})
	}
	return outcome
}

// unordered returns cfg with list_order=none.
func unordered(cfg store.Config) store.Config {
	options := map[string][]string{}
	maps.Copy(options, cfg.Location.Options)
	options[wire.OptionListOrder] = []string{string(wire.ListNone)}
	cfg.Location.Options = options
	return cfg
}

// checkTimeouts is the time limit for one check, as a multiple of Options.Timeout.
const checkTimeouts = 40

// check runs a check in a new directory, and deletes what it has written.
func (r *fullRun) check(ctx context.Context, c conformance.Check) (outcome conformance.Outcome) {
	if ctx.Err() != nil {
		return outcome
	}
	// An interruption lets the requests in flight finish, so that none arrives after the cleanup.
	running, cancel := context.WithTimeout(context.WithoutCancel(ctx), checkTimeouts*r.opts.Timeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(r.opts.Timeout, cancel) })()

	cfg := r.cfg
	r.attempts++
	cfg.Location.Path += strconv.Itoa(r.attempts) + "/"
	s, err := r.stores.Open(running, cfg)
	if err == nil {
		defer func() { _ = s.Close() }() // only releases connections
		err = conformance.Retry(running, func() error {
			_, err := s.Check(running)
			return err
		})
	}
	if err != nil {
		return conformance.Outcome{Findings: []conformance.Finding{{Severity: conformance.Failed, Text: err.Error(), Err: err}}}
	}
	h := r.base
	h.Store, h.ChecksSums = s, !s.Abilities().HashedBeforeWrite
	h.Refuses = func(key string) string {
		if checker, ok := s.(store.KeyChecker); ok && checker.CheckKey(key) != nil {
			return "the provider does not allow it"
		}
		return ""
	}
	outcome = c.Run(running, h, ctx.Done())
	if adapted, ok := s.(store.Compatible); ok {
		for _, text := range adapted.Workarounds() {
			outcome.Findings = append(outcome.Findings, conformance.Finding{Severity: conformance.WorkedAround, Text: text})
		}
	}
	r.undo(ctx, s, cfg.Location.Path, outcome)
	return outcome
}
