// Package notices connects a node to package notify. Watch detects the events that no command
// causes, such as a dead node or a stalled job, and posts them to the outbox in the replicated
// state. On the leader, the Sender delivers the outbox according to the cluster settings.
package notices

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/node/rates"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/outbox"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	maxExampleRecords = 2000 // maximum number of failed records searched for examples
	exampleTimeout    = 3 * time.Second
	maxClasses        = 10               // maximum number of error classes in a message
	testTimeout       = 12 * time.Second // a user waits for a test, and its request times out after 25 s
	maxCharts         = 10               // maximum number of charts in a message
	maxProblems       = 500
	maxBucketProblems = 20 // maximum number of failed buckets and settings in a message
)

// Sender renders notifications and delivers them to the configured recipients.
type Sender struct {
	configCache

	// These fields add details to messages. Each may be nil, and must be set before the first
	// notification is sent.
	Spool  transfer.Spool                            // supplies examples of failures
	Rates  *rates.History                            // supplies charts
	Status func(job string) (scheduler.Status, bool) // supplies the job's state and totals
	// RootHash returns the root hash of a job's records, its signer, and the number of missing records.
	RootHash func(ctx context.Context, j *fsm.Job) (root, signedBy string, missing int64)

	Members peers.Members // supplies the failure tolerance
	// Peers supplies the addresses of the web UI. It is nil on a standalone node, which only its own
	// machine can reach.
	Peers func() []cluster.Member

	names *peers.Names
	dir   string // the data directory

	problemsMu sync.Mutex
	problems   map[string]deliveryProblem // the last delivery failure of each failing recipient, by name
}

// NewSender returns the Sender of the node with the data directory dir.
func NewSender(dir *cluster.Dir, machine *fsm.Machine, sealer api.Sealer, names *peers.Names, log *slog.Logger) *Sender {
	return &Sender{
		configCache: configCache{
			machine: machine, sealer: sealer, node: dir.NodeID, now: time.Now, saved: loadSettings(dir.Path, log),
		},
		problems: map[string]deliveryProblem{}, names: names, dir: dir.Path,
	}
}

// Receivers implements scheduler.Notifier. A job's own recipients get every notification about that
// job, regardless of severity. A recovery also goes to the recipients of the alerts that it closes.
func (s *Sender) Receivers(n *fsm.Notice) []string {
	p := s.currentConfig()
	var names []string
	wants := func(kind string) bool { return p.wants(notify.Kind(kind)) }
	if wants(n.Kind) || slices.ContainsFunc(n.Closes, wants) || endsClusterAlert(n) {
		names = p.receivers()
	}
	if n.Job == "" || p.mailer == nil {
		return names
	}
	if j := s.job(n); j != nil {
		if isCutoverStep(n, j) {
			return slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, client.MailReceiver) })
		}
		if spec, err := job.DecodeSpec(j); err == nil {
			for _, a := range spec.Notify.Mail {
				if name := client.MailReceiver + a; !slices.Contains(names, name) {
					names = append(names, name)
				}
			}
		}
	}
	return names
}

// IsCritical reports whether a notification is exempt from digests and from the hourly limit. The
// all-clears of the cluster are, so that they arrive in order with its alarms.
func IsCritical(n *fsm.Notice) bool {
	return notify.SeverityOf(notify.Kind(n.Kind)) >= notify.Critical || endsClusterAlert(n)
}

// Window implements scheduler.Notifier.
func (s *Sender) Window(n *fsm.Notice) time.Duration {
	if IsCritical(n) || n.Kind == string(notify.Cutover) { // Applications are down during a cutover.
		return 0
	}
	return s.currentConfig().digest
}

// Quota implements scheduler.Notifier.
func (s *Sender) Quota(receiver string) (burst int, interval time.Duration) {
	name, isWebhook := strings.CutPrefix(receiver, client.WebhookReceiver)
	if !isWebhook {
		return 0, 0
	}
	h := s.currentConfig().hooks[name]
	if h == nil {
		return 0, 0
	}
	pace := h.hook.Pace()
	return pace.Burst, pace.Interval
}

// Notify implements scheduler.Notifier. A failure caused by the settings is not permanent, so the
// notifications stay queued until the settings are fixed.
func (s *Sender) Notify(ctx context.Context, receiver string, notices []*fsm.Notice) error {
	all := make([]notify.Notice, len(notices))
	for i, n := range notices {
		all[i] = s.notice(ctx, n)
		if i >= maxCharts && all[i].Job != nil {
			all[i].Job.Rates = nil
		}
	}
	err := s.deliver(ctx, receiver, all)
	var mail *notify.DeliveryError
	var hook *notify.HookError
	switch {
	case errors.As(err, &mail) && !mail.Temporary && !mail.Setup, errors.As(err, &hook) && !hook.Temporary && !hook.Setup:
		return fmt.Errorf("%w: %w", outbox.ErrUndeliverable, err)
	case errors.Is(err, notify.ErrThrottled):
		return fmt.Errorf("%w: %w", outbox.ErrThrottled, err)
	}
	return err
}

// send renders notifications into one message and delivers it to a recipient.
func (s *Sender) send(ctx context.Context, p *config, receiver string, notices []notify.Notice) error {
	renderer, err := notify.NewRenderer(s.cluster(), p.language)
	if err != nil {
		return err
	}
	m, err := renderer.Render(notices)
	if err != nil {
		return fmt.Errorf("%w: %w", outbox.ErrUndeliverable, err)
	}
	if name, ok := strings.CutPrefix(receiver, client.WebhookReceiver); ok {
		h := p.hooks[name]
		switch {
		case h == nil:
			return fmt.Errorf("webhook %s is not configured", name)
		case h.err != nil:
			return h.err
		}
		return h.hook.Send(ctx, m)
	}
	if p.mailErr != nil {
		return p.mailErr
	}
	return p.mailer.Send(ctx, m, strings.TrimPrefix(receiver, client.MailReceiver))
}

// cluster returns the cluster's identity as it appears in messages.
func (s *Sender) cluster() notify.Cluster {
	name := "brigade"
	if id := s.saved.current(s.machine).ClusterID; len(id) >= 8 {
		name += "-" + id[:8]
	}
	return notify.Cluster{Name: name}
}

// job returns the job that a notification refers to, or nil if it no longer exists.
func (s *Sender) job(n *fsm.Notice) (job *fsm.Job) {
	s.machine.Read(func(state *fsm.State) { job = state.Job(n.Job) })
	if job == nil || !bytes.Equal(job.Nonce, n.Nonce) {
		return nil
	}
	return job
}

// notice converts an outbox entry to a notify.Notice, and adds the job's current details.
func (s *Sender) notice(ctx context.Context, n *fsm.Notice) notify.Notice {
	out := notify.Notice{ID: n.ID, Kind: notify.Kind(n.Kind), At: time.Unix(0, n.At), Node: n.Node, Reason: fsm.DisplayReason(n.Reason)}
	out.Recovered = len(n.Closes) > 0 || endsClusterAlert(n)
	if len(n.Jobs) > 0 {
		out.Dependents = new(n.Jobs)
	}
	if n.Alert != nil && n.Alert.Cause.Code != "" {
		out.Problem = s.problem(n.Alert)
	}
	if s.Members != nil && (out.Kind == notify.NodeDead || out.Kind == notify.DiskLow) {
		_, out.Tolerance = s.Members.Health()
		out.Link = s.link("/machines")
	}
	if n.Job == "" {
		return out
	}
	out.Job = &notify.Job{ID: n.Job, State: string(n.State), Pass: n.Pass, Counts: n.Counts}
	if n.Next != 0 {
		out.Job.Next = time.Unix(0, n.Next)
	}
	j := s.job(n)
	if j == nil {
		return out
	}
	out.Link = s.link("/jobs/" + url.PathEscape(j.ID))
	out.Job.Type, out.Job.ReachedLimit = j.Type, j.Class == fsm.StopAfterClass
	out.Job.SkippedEntries = jobstatus.SkippedEntries(j, &n.Counts)
	out.Job.SkippedEmptyDirs = j.Type == fsm.TypeCopy && n.Counts.EmptyDirs > 0
	s.addStatus(out.Job, n)
	if at := j.HealthRecord().Succeeded; at != 0 && out.Problem != nil {
		out.Job.Succeeded = time.Unix(0, at)
	}
	if spec, err := job.DecodeSpec(j); err == nil {
		out.Job.Source = locationOf(&spec.Source)
		rejecting := rejectingSide(n, j)
		out.Job.KeyEdits = keyEdits(j.ID, rejecting, &spec.Source, spec.Destination)
		out.Job.DeniedPath = deniedPath(rejecting, &spec.Source, spec.Destination)
		if spec.Destination != nil {
			out.Job.Destination = locationOf(spec.Destination)
		}
	}
	if out.Kind == notify.JobLagging {
		return out // The details of the last pass do not explain the lag, and take long to read.
	}
	if j.Pass != n.Pass || j.Started == 0 {
		return out
	}
	out.Job.Started = time.Unix(0, j.Started)
	verdict := jobstatus.Verdict(j)
	if out.Kind == notify.JobDone {
		if d := doubt.Caveat(verdict); d != nil {
			out.Job.Unproven, out.Job.UnprovenMessage = d.Text, d.Message
		}
	}
	for _, d := range doubt.WeakEvidence(verdict) {
		m := message.Join(d.Message, d.RemedyMessage)
		out.Job.Notes = append(out.Job.Notes, s.translate(m.Text, m))
	}
	if j.Finished != 0 && n.State != fsm.Running && n.State != fsm.Paused {
		out.Job.Ended = time.Unix(0, j.Finished)
	}
	var buckets []jobstatus.BucketJob
	s.machine.Read(func(state *fsm.State) { buckets = jobstatus.BucketsOf(state, j) })
	out.Job.Failures, out.Job.Buckets = s.failures(ctx, j, buckets), bucketsOf(j, buckets)
	out.Job.DeadLinks, out.Job.FailedURLs = s.firstURLs(ctx, j.DeadLinks), s.firstURLs(ctx, j.Failed)
	out.Job.Abandoned = abandonedBecause(j, buckets)
	out.Job.Leftovers = leftoversOf(j, buckets)
	out.Job.Obstacles = s.obstacles(j, buckets)
	if s.RootHash != nil && !out.Job.Ended.IsZero() {
		out.Job.Root, out.Job.SignedBy, out.Job.MissingRecords = s.RootHash(ctx, j)
	}
	if s.Rates != nil {
		out.Job.Rates = s.Rates.Chart(ctx, j.ID)
	}
	return out
}

// addStatus adds the current state and totals of the job that n refers to.
func (s *Sender) addStatus(out *notify.Job, n *fsm.Notice) {
	if s.Status == nil {
		return
	}
	st, ok := s.Status(n.Job)
	if !ok {
		return
	}
	summary := jobstatus.Summarize(documentOf(s.machine, st))
	out.TotalCopied, out.TotalBytes = summary.Total.Copied, summary.Total.Bytes
	out.AwaitsCutover, out.Obstructed = summary.Phase == jobstatus.Ready, summary.Obstructed
	out.VerifiedKeys = int64(st.Job.VerifiedKeys())
	// A later state would contradict the rest of the message. That about a cutover must be current.
	if st.Job.Pass == n.Pass && st.Job.State == n.State || n.Kind == string(notify.Cutover) {
		out.Status, out.Health = string(summary.Phase), string(summary.Health)
		out.Cause = s.translate(summary.Cause, summary.CauseMessage)
	}
}

// locationOf returns a source or destination without secrets. A whole server has no bucket to identify
// it, so it is named by its remote and its endpoint.
func locationOf(side *fsm.Side) string {
	at, err := store.Parse(side.URL)
	switch {
	case err != nil || at.Bucket != "" || at.Scheme == "file" || at.Scheme == store.ListScheme:
		return job.PlainURL(job.RedactedURL(side.URL))
	case side.Remote != "":
		return side.Remote + ": (" + at.Endpoint() + ")"
	}
	return at.Endpoint()
}

// problem puts an alert into words, in the language of the cluster's messages.
func (s *Sender) problem(a *fsm.Alert) *notify.Problem {
	cause := jobstatus.NewCause(a.Cause)
	bare := a.Cause
	bare.Endpoint, bare.Nodes, bare.Class = "", nil, ""
	brief := jobstatus.NewCause(bare)
	p := &notify.Problem{
		Condition: string(a.Condition), Code: string(cause.Code), Reminder: a.Reminder,
		Cause: s.translate(cause.Text, cause.Message), Brief: s.translate(brief.Text, brief.Message),
		Remedy: s.translate(cause.Remedy, cause.RemedyMessage),
	}
	if a.Since != 0 {
		p.Since = time.Unix(0, a.Since)
	}
	return p
}

// translate returns text in the language of the cluster's messages. coded may be nil.
func (s *Sender) translate(text string, coded *message.Message) string {
	return catalog.Translate(s.currentConfig().language, text, coded)
}

// obstacles describes a migration's obstacles, in the language of the cluster's messages.
func (s *Sender) obstacles(j *fsm.Job, buckets []jobstatus.BucketJob) (texts []string) {
	for _, o := range jobstatus.Obstacles(j, buckets) {
		texts = append(texts, s.translate(o.Text, o.Message))
	}
	return texts
}

// leftoversOf returns the list of what a job leaves behind, in each language of notifications.
func leftoversOf(j *fsm.Job, buckets []jobstatus.BucketJob) map[string][]notify.Leftover {
	_, list := leftbehind.Blocking(jobstatus.Leftovers(j, buckets))
	list = leftbehind.Shorten(list)
	list = slices.DeleteFunc(list, func(l client.Leftover) bool { return l.Cause == leftbehind.CausePending })
	byLanguage := map[string][]notify.Leftover{}
	for _, lang := range notify.Languages() {
		for _, g := range leftbehind.Rows(list, lang) {
			byLanguage[lang] = append(byLanguage[lang], notify.Leftover{
				What: g.What, Reason: g.Reason, Remedy: g.Remedy, Objects: g.Count, Buckets: g.Buckets, MoreBuckets: g.MoreBuckets,
			})
		}
	}
	return byLanguage
}

// bucketsOf summarizes the buckets of a job. It returns nil if the job has none to report.
func bucketsOf(j *fsm.Job, buckets []jobstatus.BucketJob) *notify.Buckets {
	sum := jobstatus.SummarizeBuckets(j, buckets)
	if own := jobstatus.NewBucket(j); own != nil {
		sum = &client.BucketSummary{}
		sum.Add(own)
	}
	if sum == nil {
		return nil
	}
	out := &notify.Buckets{
		Total: sum.Total, Succeeded: sum.States[string(fsm.BucketSucceeded)],
		Failed: sum.Failed, NotCopied: sum.NotCopied,
	}
	for _, b := range sum.FirstFailed {
		out.Problems = append(out.Problems, notify.BucketProblem{Bucket: b.Name, Reason: b.Reason})
	}
	for _, b := range sum.FirstNotCopied {
		for _, s := range b.NotCopied() {
			out.Problems = append(out.Problems, notify.BucketProblem{Bucket: b.Name, Setting: s.Name, Reason: s.Reason})
		}
	}
	out.Problems = out.Problems[:min(len(out.Problems), maxBucketProblems)]
	return out
}

// abandonedBecause returns the error of the first range of keys that a job or one of its buckets has
// abandoned, or "". The job's reason only counts those ranges.
func abandonedBecause(j *fsm.Job, buckets []jobstatus.BucketJob) string {
	if len(j.LostRanges) > 0 {
		return fsm.DisplayReason(j.LostRanges[0].Reason)
	}
	for _, b := range buckets {
		if b.Child != nil && len(b.Child.LostRanges) > 0 {
			return fsm.DisplayReason(b.Child.LostRanges[0].Reason)
		}
	}
	return ""
}

// failures returns a job's failure counts by error class, most frequent first. It includes an
// example for each class if one can be found quickly.
func (s *Sender) failures(ctx context.Context, j *fsm.Job, buckets []jobstatus.BucketJob) (all []notify.Failures) {
	byClass := map[string]int{}
	for class, count := range j.Classes {
		if count > 0 {
			all = append(all, notify.Failures{Class: class, Count: count})
		}
	}
	slices.SortFunc(all, func(a, b notify.Failures) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Class, b.Class))
	})
	all = all[:min(len(all), maxClasses)]
	for i := range all {
		byClass[all[i].Class] = i
	}
	if len(all) == 0 || s.Spool == nil {
		return all
	}
	ctx, cancel := context.WithTimeout(ctx, exampleTimeout)
	defer cancel()
	seen, found := 0, 0
	// On an error, the message is sent without examples.
	_ = audit.EachFailed(ctx, s.Spool, audit.PartsOf(j, buckets), nil, func(r *record.Record) error {
		if i, ok := byClass[r.Class]; ok && all[i].Key == "" {
			all[i].Key, all[i].Cause = r.Key, r.Reason
			found++
		}
		if seen++; seen >= maxExampleRecords || found == len(all) {
			return audit.ErrStopReading
		}
		return nil
	})
	return all
}

// firstURLs returns the URLs among the first records in a list of segments.
func (s *Sender) firstURLs(ctx context.Context, list []fsm.Segment) (urls []notify.FailedURL) {
	if s.Spool == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, exampleTimeout)
	defer cancel()
	first, _ := audit.FirstErrors(ctx, s.Spool, list) // On an error, the message is sent with fewer URLs.
	for _, e := range first {
		if e.URL != "" {
			urls = append(urls, notify.FailedURL{URL: e.URL, Key: e.Key, Reason: e.Reason})
		}
	}
	return urls
}

// API adapts a Sender to api.Notices.
type API struct{ *Sender }

// Receivers implements api.Notices.
func (s API) Receivers() (all []client.NoticeReceiver) {
	p := s.currentConfig()
	names := p.receivers()
	if p.mailer == nil && len(p.to) > 0 {
		for _, a := range p.to {
			names = append(names, client.MailReceiver+a)
		}
	}
	configured := slices.Clone(names)
	problems := s.currentProblems(p)
	for name := range problems {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		r := client.NoticeReceiver{Name: name, Cluster: slices.Contains(configured, name)}
		if problem, ok := problems[name]; ok {
			r.Problem, r.ProblemAt = problem.text, &problem.at
		} else if strings.HasPrefix(name, client.MailReceiver) && p.mailErr != nil {
			r.Problem = p.mailErr.Error()
		} else if h := p.hooks[strings.TrimPrefix(name, client.WebhookReceiver)]; h != nil && h.err != nil {
			r.Problem = h.err.Error()
		}
		all = append(all, r)
	}
	return all
}

// Test implements api.Notices.
func (s API) Test(ctx context.Context, receivers []string) []client.NoticeTested {
	p := s.currentConfig()
	return s.test(ctx, p, receivers, func(receiver string, err error) {
		// A mistyped address in a test loses no notification, and must not raise an alarm.
		if err == nil || p.isReceiver(receiver) {
			s.recordResult(p, receiver, err)
		}
	})
}

// TestUnsaved implements api.Notices.
func (s API) TestUnsaved(ctx context.Context, set map[string]string, receivers []string) []client.NoticeTested {
	return s.test(ctx, parseConfig(set, s.sealer, s.now), receivers, func(string, error) {})
}

// test sends a test message to each recipient under the settings p, and calls record with the result.
func (s API) test(ctx context.Context, p *config, receivers []string, record func(string, error)) []client.NoticeTested {
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	results := make([]client.NoticeTested, len(receivers))
	var sends sync.WaitGroup
	for i, name := range receivers {
		sends.Go(func() {
			err := s.send(ctx, p, name, []notify.Notice{{Kind: notify.Test, At: s.now(), Node: s.names.Display(s.node)}})
			record(name, err)
			results[i] = client.NoticeTested{Name: name, OK: err == nil}
			if p.mailer != nil && strings.HasPrefix(name, client.MailReceiver) {
				results[i].Server = p.mailer.String()
			}
			if err != nil {
				results[i].Problem = display.OneLine(err.Error())
			}
		})
	}
	sends.Wait()
	return results
}
