package localrun

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/browse"
	"github.com/bucketbrigade/brigade/internal/job/export"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// Result describes a pass that has ended or paused. It is valid only during UI.Finished.
type Result struct {
	Job     *fsm.Job
	Run     audit.RunStats
	Resumed bool // an earlier run started the pass
	// LaterPass is set if the run has finished another pass before this one, which Run does not cover.
	LaterPass bool
	// HashedBeforeWrite reports that the destination computed checksums before writing, and did not
	// read the data back.
	HashedBeforeWrite bool
	// AfterMove is set if the job has accounted for objects that a move deleted from its source.
	AfterMove bool

	Buckets *client.BucketSummary // nil unless the job is a parent

	Summary   *audit.Summary
	Failures  audit.Failures
	Missing   client.Missing // records that could not be read
	Unmatched []string       // patterns that matched no key

	FailureFiles audit.FailureFiles
	RecordsFile  string // path of the file with the record of every object
	LossesFile   string // path of the file that lists metadata that was not preserved

	Leftovers []client.Leftover // the complete list of what the job leaves behind
	// Remedy is the way out if the job cannot reach its goal as it is. It is nil if none is known.
	Remedy *migration.Remedy
	// Final holds the outlook on a migration's last pass, and its obstacles. It is nil if there is neither.
	Final *client.Final
	// Obstacles is the remedy that a migration needs before its last pass, or nil.
	Obstacles *migration.Remedy

	rn *Runner
}

// collect reads the records of a pass, and writes the report files into the state directory.
func (rn *Runner) collect(j *fsm.Job, run audit.RunStats) (r *Result, err error) {
	r = &Result{
		Job: j, Run: run, Resumed: j.Pass == rn.resumed, HashedBeforeWrite: rn.hashed.Load(), AfterMove: rn.afterMove.Load(),
		LossesFile: filepath.Join(rn.paths.dir, audit.LossesFile), rn: rn,
	}
	ctx, spool := rn.stop.Hard, rn.engine.spool
	buckets := rn.engine.buckets(j)
	rn.engine.machine.Read(func(s *fsm.State) {
		r.Remedy, r.Obstacles = migration.RemedyFor(s, j), migration.Preparation(s, j)
	})
	children := rn.engine.children(j)
	r.Final = migration.Outlook(j, children)
	if obstacles := migration.Readiness(j, children); obstacles != nil {
		r.Final = cmp.Or(r.Final, &client.Final{})
		r.Final.Obstacles = obstacles
	}
	for _, part := range audit.PartsOf(j, buckets) {
		rn.warnUnordered(part.Job)
	}
	r.Buckets, r.Leftovers = jobstatus.SummarizeBuckets(j, buckets), jobstatus.Leftovers(j, buckets)
	if r.Failures, r.FailureFiles, err = audit.CollectFailures(ctx, spool, j, rn.paths.dir, buckets...); err != nil {
		return nil, err
	}
	if j.Ledger != nil && j.Ledger.Unread {
		rn.env.Warnf("some records of earlier passes in %s could not be read, so the report lacks their evidence", rn.paths.dir)
	}
	status := jobstatus.NewJob(j)
	sawAllKeys := audit.SawAllKeys(&status)
	// If the pass took a single run, this process's filter has seen every key and already knows the
	// unmatched patterns, so there is no need to match them against each record.
	// Each child of a parent has a filter of its own, and so have the changes of a watching job. A new
	// guard replaces the filter.
	inOneRun := run.Objects == j.Counts.Found() && !j.IsParent() && !j.Watching() && j.Guard == nil
	var patterns fsm.FilterSpec
	if !inOneRun && sawAllKeys {
		patterns = rn.want.Filter
	}
	if r.Summary, r.RecordsFile, err = audit.CollectSummary(ctx, spool, j, patterns, rn.paths.dir, buckets...); err != nil {
		return nil, err
	}
	r.Missing = r.Summary.Missing
	if r.Missing.Records == 0 {
		r.Missing = r.Failures.Missing
	}
	if sawAllKeys && r.Missing.Records == 0 {
		r.Unmatched = r.Summary.Idle
		if inOneRun {
			r.Unmatched = audit.UnmatchedPatterns(rn.filter.Load())
		}
	}
	return r, nil
}

// NonObjects returns the number of keys that the source did not have, or that are special files.
func (r *Result) NonObjects() int64 {
	filtered := r.Summary.Filtered
	return r.Job.Counts.Vanished + filtered["socket"] + filtered["pipe"] + filtered["device"]
}

// OnlyCopies returns the number of copies that have failed because a moved object has their key.
func (r *Result) OnlyCopies() (n int64) {
	for range r.rn.releases.Range {
		n++
	}
	return min(n, r.Job.Counts.Failed)
}

// MovedReleases returns the commands that give up the moved objects for which copies have failed.
func (r *Result) MovedReleases() (commands []string) {
	for _, command := range r.rn.releases.Range {
		if command != "" {
			commands = append(commands, command.(string))
		}
	}
	slices.Sort(commands)
	commands = slices.Compact(commands)
	const limit = 20 // The next run names the others.
	return commands[:min(len(commands), limit)]
}

// ReplacedUsage counts the objects in conf.ReplacedDir at the destination. It returns nil for a parent,
// each of whose buckets has a directory of its own.
func (r *Result) ReplacedUsage() *browse.Usage {
	if r.Job.IsParent() {
		return nil
	}
	return new(browse.UsageOf(r.rn.stop.Soft, r.rn.env, r.rn.sides.Destination, conf.ReplacedDir))
}

// Stopping reports whether a signal has asked the run to stop.
func (r *Result) Stopping() bool { return r.rn.stop.Soft.Err() != nil }

// ListedKeys calls visit for each object that a list job listed, except those in r.Missing.
func (r *Result) ListedKeys(visit func(key string, size int64) error) error {
	records := audit.Reader{Get: r.rn.engine.spool.Get, Lost: func(*client.Missing) {}, ReuseLines: true}
	return records.Lines(r.rn.stop.Hard, audit.LinesFrom(r.Job.Audit, 0), func(line []byte) error {
		head, err := record.DecodeHead(line)
		if err != nil || head.Outcome != record.Skipped {
			return err
		}
		return visit(head.Key, head.Size)
	})
}

// Export returns the pass as the input of an export. The job must not be a parent.
func (r *Result) Export() *export.Job {
	e := r.rn.engine
	pass := audit.Pass{Job: r.Job, Get: e.spool.Get}
	e.machine.Read(func(s *fsm.State) { pass.Tasks = slices.Collect(s.TasksOf(r.Job.ID)) })
	return &export.Job{
		Job: jobstatus.NewJob(r.Job), Type: r.Job.Type, Source: r.rn.want.Source.URL,
		Hosts: map[string]string{e.dir.NodeID: "localhost"},
		Records: func(visit func(*record.Record) error) (client.Missing, error) {
			return pass.Lines(r.rn.stop.Hard, audit.Decoding(visit))
		},
	}
}
