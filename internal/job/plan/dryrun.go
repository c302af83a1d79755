package plan

import (
	"context"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/filter"
)

// DryRun is the result of a dry run.
type DryRun struct {
	ID      string            `json:"id"`
	DryRun  bool              `json:"dry_run"`
	Objects plannedObjects    `json:"objects"`
	Bytes   plannedBytes      `json:"bytes"`
	First   []Key             `json:"first"`             // keys that would be copied, at most maxExamples
	Refused []Key             `json:"refused,omitempty"` // keys that would be rejected, at most maxExamples
	Delete  Deletions         `json:"delete,omitzero"`
	Move    Moves             `json:"move,omitzero"`
	List    *client.ListLines `json:"list,omitempty"` // nil if the job has no list

	BucketPlan
	Omissions
	Resumes *ResumedPass `json:"resumes,omitempty"` // nil if the real run would start a new pass

	Unmatched []string `json:"-"` // patterns that matched no keys
	Ambiguous int64    `json:"-"` // objects that would be kept because no dialect was chosen
}

type plannedObjects struct {
	Listed  int64 `json:"listed"`
	Copy    int64 `json:"copy"`
	Skip    int64 `json:"skip"`
	Filter  int64 `json:"filter"`
	Extra   int64 `json:"extra"`
	Refused int64 `json:"refused,omitempty"` // objects that the destination cannot store
	// Newer counts the filtered objects that differ but are newer at the destination.
	Newer int64 `json:"newer,omitempty"`
	// Missing counts the filtered objects that are in the job's list but not at the source.
	Missing int64 `json:"missing,omitempty"`
	// Reserved counts the filtered objects that would be written into the trash or backup
	// directory.
	Reserved int64 `json:"reserved,omitempty"`
	// Saved counts the destination objects that would be backed up before being overwritten or
	// deleted. They are also counted in Copy or Extra.
	Saved int64 `json:"saved,omitempty"`
}

type plannedBytes struct {
	Listed int64 `json:"listed"`
	Copy   int64 `json:"copy"`
}

// Key is an example object in a dry run's output.
type Key struct {
	client.KeyError
	Size int64 `json:"size"`
}

// maxExamples is the maximum number of example keys per category in a dry run.
const maxExamples = 20

// Add counts one key.
func (p *DryRun) Add(k transfer.Preview) error {
	p.Delete.visit(k)
	p.Move.visit(k)
	p.offer(k)
	if k.SavedIn != "" && !k.ToDelete {
		p.Objects.Saved++
	}
	if filter.IsAmbiguous(k.Reason) || filter.IsAmbiguous(k.Kept) {
		p.Ambiguous++
	}
	switch k.Reason {
	case transfer.KeptNewer:
		p.Objects.Newer++
	case filter.ReservedKey:
		p.Objects.Reserved++
	}
	if k.Action == "filter" && reasoncode.IsNotAtSource(k.Reason) {
		p.Objects.Missing++
	}
	if k.Action == "extra" {
		p.Objects.Extra++
		return nil
	}
	p.Objects.Listed++
	p.Bytes.Listed += k.Size + k.Existing
	switch {
	case k.Refused:
		p.Objects.Refused++
		if len(p.Refused) < maxExamples {
			p.Refused = append(p.Refused, Key{client.NewKeyError(k.Key, k.Action, k.Reason), k.Size})
		}
	case k.Action == "skip":
		p.Objects.Skip++
	case k.Action == "filter":
		p.Objects.Filter++
	default:
		p.Objects.Copy++
		p.Bytes.Copy += k.Size
		p.MarkersToCopy += k.Markers
		if len(p.First) < maxExamples {
			p.First = append(p.First, Key{client.NewKeyError(k.Key, k.Action, k.Reason), k.Size})
		}
	}
	return nil
}

// ResumedPass is an unfinished pass that the real run would resume instead of starting a new one.
type ResumedPass struct {
	Pass     uint64 `json:"pass"`
	ToDelete int64  `json:"to_delete"` // number of deletions that are planned but not yet carried out
}

// DryRun returns what the job's next run would do. stored is the job's state after earlier runs, or
// nil if there were none.
func (s *Survey) DryRun(ctx context.Context, stored *fsm.Job) (*DryRun, error) {
	p := new(DryRun)
	reset := func() { *p = DryRun{ID: s.Job.ID, DryRun: true, First: []Key{}} }
	reset()
	err := s.run(ctx, p.Add, reset, func(ctx context.Context, work *transfer.Job) (err error) {
		p.inspect(ctx, work, s.Concurrency)
		p.sample = nil // Only a forecast uses the sample of a bucket.
		p.Unmatched = audit.UnmatchedPatterns(work.Filter)
		if work.List != nil {
			p.List = jobstatus.NewListLines(work.List.Previewed)
		}
		p.Histories, err = s.Env.SurveyHistories(ctx, s.newEngine(), work)
		return s.Sides.Source.WrapError(err)
	})
	if err != nil {
		return nil, err
	}
	p.CreateBucket, p.BucketNotes = s.creates, textsOf(s.notes)
	p.addFacts(s)
	p.Delete.decide(s.spec(), stored)
	if s.Resumes {
		p.Resumes = &ResumedPass{Pass: stored.Pass, ToDelete: max(stored.Counts.ToDelete-stored.Counts.Deleted, 0)}
		if s.Job.Delete.Mode == conf.DeleteApply {
			p.Delete.Uncertain, p.Delete.Refused = p.Delete.Refused, ""
		}
	}
	p.Objects.Saved += p.Delete.saved()
	return p, nil
}
