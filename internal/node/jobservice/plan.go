package jobservice

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// planListingTime leaves time to measure the stores before the API's timeout.
	planListingTime = 12 * time.Second
	planMemory      = 1 << 30 // buffer memory that the estimate assumes, in bytes
	maxPlanBuckets  = 1000    // the number of buckets that a plan lists
)

// PlanFormatter returns a forecast as text.
type PlanFormatter func(*plan.Forecast) string

// Plan implements api.Drafts.
func (svc *Service) Plan(ctx context.Context, r client.PlanRequest) (*client.Plan, *placement.Rule, error) {
	return svc.planUntil(ctx, r, time.Now().Add(planListingTime))
}

func (svc *Service) planUntil(ctx context.Context, r client.PlanRequest, deadline time.Time) (*client.Plan, *placement.Rule, error) {
	p, complete, elsewhere, err := svc.preparePlan(ctx, r, deadline)
	if complete != nil {
		p = complete(ctx, func(int64) {})
	}
	return p, elsewhere, err
}

// PreparePlan is like Plan, but leaves the listing to the function that it returns, and sets no
// deadline for it. That function is nil if the plan is final.
func (svc *Service) PreparePlan(ctx context.Context, r client.PlanRequest) (*client.Plan, api.PlanFunc, *placement.Rule, error) {
	return svc.preparePlan(ctx, r, time.Time{})
}

func (svc *Service) preparePlan(
	ctx context.Context, r client.PlanRequest, deadline time.Time,
) (*client.Plan, api.PlanFunc, *placement.Rule, error) {
	text, err := json.Marshal(r.Job)
	if err != nil {
		return nil, nil, nil, err
	}
	j, sides, err := svc.parse(ctx, text, nil)
	if err == nil {
		err = rejectMasks(j, sides)
	}
	opts := plan.Options{Rate: r.Rate, Grows: r.Concurrency == 0}
	if err == nil && len(r.Prices) > 0 {
		opts.Prices, err = plan.ParsePrices(r.Prices)
	}
	if err != nil {
		return nil, nil, nil, api.InvalidJob(err)
	}
	p := &client.Plan{ID: j.ID, Type: j.Type, Node: cmp.Or(svc.Self.Name, svc.Self.ID)}
	svc.Machine.Read(func(s *fsm.State) { p.Exists, opts.Shared = s.Job(j.ID) != nil, s.Settings()[fsm.SettingBandwidth] })
	if p.Exists {
		return p, nil, nil, nil
	}
	if !svc.eligible(j.Placement) {
		p.Problem, p.Field = "no live node matches the job's placement", "placement.nodes"
		if len(j.Placement.Labels) > 0 {
			p.Field = "placement.labels"
		}
		return p, nil, new(placement.Rule(j.Placement)), nil
	}
	for _, note := range j.Warnings() {
		p.Warnings = append(p.Warnings, note.In("job"))
	}
	j.Watch = fsm.WatchSpec{} // Only the first pass is planned.
	return p, func(ctx context.Context, examined func(int64)) *client.Plan {
		survey := svc.newSurvey(j, sides)
		survey.Deadline, survey.Concurrency = deadline, cmp.Or(r.Concurrency, survey.Concurrency)
		survey.OnKey = func(k transfer.Preview) error {
			examined(k.Size)
			return nil
		}
		return svc.completePlan(ctx, *p, survey, opts, r.Forecast)
	}, nil, nil
}

func (svc *Service) newSurvey(j *conf.Job, sides job.Sides) *plan.Survey {
	return &plan.Survey{
		Env: svc.Env, Job: j, Sides: sides, Concurrency: max(1, svc.Concurrency), Memory: planMemory,
		Spool: svc.Spool,
		BucketRecords: func(name string) (records []fsm.Destination) {
			svc.Machine.Read(func(s *fsm.State) { records = s.BucketRecords(name) })
			return records
		},
		Switches: func() (records []fsm.Destination) {
			svc.Machine.Read(func(s *fsm.State) { records = fsm.SwitchRecords(s.Destinations(), j.ID) })
			return records
		},
		Prepare: func(ctx context.Context, work *transfer.Job, found protocol.Preflight) error {
			origin, err := place.NewOrigin(svc.Self.ID, found.Source, found.Destination, nil)
			if err != nil {
				return err
			}
			spec, err := json.Marshal(job.SpecOf(svc.Env.Stores, j, sides))
			if work.Deletes != nil {
				work.Deletes.Others = svc.guardWithoutRecords(&fsm.Job{ID: j.ID, Spec: spec, Origin: origin})
			}
			if err != nil || found.Ends == nil {
				return err
			}
			around := svc.surroundingsHere(surroundingsRequest{Ends: *found.Ends})
			return svc.accountForMoves(ctx, &fsm.Job{Type: j.Type, Spec: spec}, work, found.Ends, around.Movers)
		},
	}
}

// completePlan runs a survey, and returns p with its figures or its problem.
func (svc *Service) completePlan(ctx context.Context, p client.Plan, survey *plan.Survey, opts plan.Options, withForecast bool) *client.Plan {
	forecast, err := survey.Forecast(ctx, opts)
	if err == nil && withForecast {
		p.Forecast, err = documentOf(forecast)
	}
	if err != nil {
		p.Problem, p.Field = store.RedactURLs(display.OneLine(err.Error())), api.JobKeyOf(err)
		p.Problem = reasoncode.MissingOn(p.Problem, p.Node)
		return &p
	}
	if forecast.Partial && survey.Job.Delete.Mode == conf.DeleteApply {
		forecast.Delete.Refused = "" // The limits on deletions apply to the whole listing.
	}
	describeForecast(&p, forecast)
	if svc.PlanText != nil {
		p.Text = svc.PlanText(forecast)
	}
	return &p
}

// documentOf returns the JSON object of a forecast.
func documentOf(f *plan.Forecast) (document map[string]any, err error) {
	text, err := json.Marshal(f)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &document)
	return document, err
}

// describeForecast copies a forecast into p.
func describeForecast(p *client.Plan, f *plan.Forecast) {
	type amount = client.PlanAmount
	p.Source, p.Copy, p.Skip = amount{Objects: f.Objects, Bytes: f.Bytes}, amount(f.Copy), amount(f.Skip)
	p.Filtered, p.Rejected, p.Archived, p.Extra = amount(f.LeftOut), amount(f.Refused), amount(f.Archived), amount(f.Extra)
	p.Delete, p.DeleteRefused, p.FirstDeleted = amount(f.Delete.Amount), f.Delete.Refused, f.Delete.First
	p.Partial, p.Overwrite, p.Reasons = f.Partial, f.Overwrite, f.Why
	p.Seconds, p.Requests = f.Seconds, f.Requests.List+f.Requests.Read+f.Requests.Write
	p.Leftovers, p.Guards = f.Leftovers, f.Guards
	p.Unreadable, p.FirstUnreadable = f.Unreadable.Objects, f.Unreadable.First
	p.LeftBehind = slices.Concat(f.LeftBehind, slices.Sorted(maps.Keys(f.Lost)))
	if f.EmptyDirs > 0 {
		p.LeftBehind = append(p.LeftBehind, "empty directories")
	}
	if f.Histories != nil && f.Type == fsm.TypeCopy {
		p.Locked = f.Histories.Compliance.Versions
	}
	if f.Cost != nil {
		p.Cost = &client.PlanCost{Currency: f.Cost.Currency, Once: f.Cost.Once, Monthly: f.Cost.Month}
	}
	if f.Histories != nil {
		p.Versions = f.Histories.Versions
	}
	for _, b := range f.Buckets[:min(len(f.Buckets), maxPlanBuckets)] {
		p.Buckets = append(p.Buckets, client.PlanBucket{
			Name: b.Name, Destination: b.Destination, Create: b.Create, Problem: store.RedactURLs(b.Problem),
			Source: amount(b.Source), Copy: amount(b.Copy),
		})
	}
	p.MoreBuckets, p.CreateBucket = int64(len(f.Buckets)-len(p.Buckets)), f.CreateBucket
	p.Warnings, p.Messages = slices.Concat(p.Warnings, f.BucketNotes), slices.Clone(f.BucketMessages)
	for _, b := range f.Buckets {
		for _, note := range append([]*message.Message{message.Stored(b.Problem), message.Stored(b.DeleteRefused)}, b.Messages...) {
			if note != nil {
				note = message.New("plan.bucket", "%s: %s", b.Name, note)
				p.Warnings, p.Messages = append(p.Warnings, note.Text), append(p.Messages, note)
			}
		}
	}
}
