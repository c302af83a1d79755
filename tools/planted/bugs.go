package main

// bug is a small patch that replaces before with after in a source file. In after, BUG is a
// placeholder for a condition that is true when this bug is enabled. An entry without a file names a
// second hunter for a bug.
type bug struct {
	name          string
	hunter        hunter
	file          string
	before, after string
}

var bugs = []bug{
	{"epoch-ignored", chaos, "fsm/fence.go",
		"case !t.Leased() || t.Epoch != epoch:",
		"case !BUG && (!t.Leased() || t.Epoch != epoch):"},
	{"split-loses-key", chaos, "fsm/apply_task.go",
		"head.EndLine, tail.Line = c.AtLine, c.AtLine",
		"head.EndLine, tail.Line = c.AtLine, c.AtLine; if BUG { tail.Line++ }"},
	{"late-write-accepted", chaos, "transfer/store/wire/base.go",
		"func SetCondition(h http.Header, c store.Condition) {",
		"func SetCondition(h http.Header, c store.Condition) { if BUG { return }"},
	{"log-not-synced", chaosWith("outage"), "cluster/node.go",
		"raftboltdb.New(raftboltdb.Options{",
		"raftboltdb.New(raftboltdb.Options{ NoSync: BUG,"},
	{"file-not-synced", chaos, "internal/leaf/fsutil/fsutil.go",
		"err = f.Sync()",
		"if !BUG { err = f.Sync() }"},
	{"edit-overwrites-edit", chaos, "api/handlers_jobs.go",
		`if match != "*" &&`,
		`if !BUG && match != "*" &&`},
	{"task-lost-with-node", chaos, "fsm/apply_task.go",
		"s.release(t)",
		"if job := clone(s.jobs[t.Job]); BUG { s.endTask(job, t); s.putJob(job) } else { s.release(t) }"},
	{"recovered-counts-twice", chaos, "fsm/apply_advance.go",
		"job.Counts = job.Counts.Add(c.Counts)",
		"job.Counts = job.Counts.Add(c.Counts); if BUG { job.Counts.Copied += c.Counts.Recovered }"},
	{"state-depends-on-map-order", chaos, "fsm/apply_job.go",
		"job.Finished = c.At",
		"job.Finished = c.At; if BUG { for _, other := range s.jobs { job.Finished += other.Submitted % 1000; break } }"},
	{"task-leaks-goroutine", shortChaos, "scheduler/worker/worker.go",
		"defer t.end()",
		"if BUG { go func() { <-t.stop.Done() }() } else { defer t.end() }"},
	{"leave-keeps-segments", chaosWith("two.nodes.at.once"), "internal/node/handover.go",
		"stallTimeout time.Duration) error {",
		"stallTimeout time.Duration) error { if BUG { return nil }"},
	{"stop-keeps-vote", chaosWith("SIGTERM"), "cluster/membership_stop.go",
		"func (n *Node) HandOverVote(ctx context.Context) error {",
		"func (n *Node) HandOverVote(ctx context.Context) error { if BUG { return nil }"},

	{"no-flush-before-rename", powerLoss, "transfer/store/file/temp.go",
		"if waiter == nil {",
		"if BUG { return nil }; if waiter == nil {"},
	{"bundle-not-flushed", powerLoss, "transfer/store/groupsync/syncall.go",
		"device, bytes, ok := s.commonDevice(files)",
		"if BUG { joined(); return }; device, bytes, ok := s.commonDevice(files)"},
	{"no-flush-after-rename", powerLoss, "transfer/store/file/flush.go",
		"func (d *disk) Flush(ctx context.Context, keys []string) error {",
		"func (d *disk) Flush(ctx context.Context, keys []string) error { if BUG { return nil }"},
	{"batch-not-flushed", powerLoss, "transfer/store/groupsync/sys_linux.go",
		`if err := callBlocking("syncfs", unix.SYS_SYNCFS, f); err != nil {`,
		`if BUG { return f.Sync() }; if err := callBlocking("syncfs", unix.SYS_SYNCFS, f); err != nil {`},
	{"large-file-not-flushed", powerLoss, "transfer/store/groupsync/groupsync.go",
		"device, ok := s.batchDevice(info)",
		"if BUG && info.Size() > maxSize { return nil }; device, ok := s.batchDevice(info)"},
	{"recovered-file-not-flushed", powerLoss, "transfer/pipeline_commit.go",
		"_, ok := p.job.Destination.(store.Flusher)",
		"_, ok := p.job.Destination.(store.Flusher); if BUG { b.inherited = nil }"},
	{"stream-not-flushed", streamsToDisk, "transfer/internal/objectcopy/stream.go",
		"return w.Requests.Destination().Flush(",
		"if BUG { return nil }; return w.Requests.Destination().Flush("},

	{"retry-forgives-mismatch", sequences, "transfer/compare.go",
		`return job.Compare != "missing" || class == string(store.Mismatch)`,
		`return !BUG && (job.Compare != "missing" || class == string(store.Mismatch))`},
	{"pass-skips-failed", sequences, "transfer/backlog/backlog.go",
		"return c != nil && c.forced.has(key)",
		"return c != nil && c.forced.has(key) && !BUG"},
	{"changed-counts-as-done", sequences, "transfer/copy_record.go",
		"if res.Outcome == record.Failed || res.Outcome == record.Changed {",
		"if res.Outcome == record.Failed || res.Outcome == record.Changed && !BUG {"},

	{"live-file-checked-late", fewSequences, "transfer/internal/objectcopy/copy.go",
		"return c.copyVersion(ctx)",
		`err := c.copyVersion(ctx)
		if BUG && c.source.changes.growing && err == nil {
			if after, err := c.source.baselinePart(ctx, 0); err != nil || after.Sums.CRC64NVME != c.source.changes.baseline {
				c.verifier.markDamaged(c.res.Destination)
				return c.changedError(errRewritten)
			}
		}
		return err`},
	{"live-file-checked-late", noHunter, "transfer/internal/objectcopy/source_confirm.go",
		"return s.matchesBaseline(pieces)",
		"if BUG { return nil }; return s.matchesBaseline(pieces)"},
	{"new-options-forget-job", fewSequences, "internal/job/localrun/run.go",
		"err = rn.edit(ctx, j)",
		`if BUG && j.Rests() {
			if j.State != fsm.Succeeded { rn.doubted = j.PassClock }
			err = errors.Join(rn.engine.propose(ctx, fsm.RemoveJob{Job: j.ID, Nonce: j.Nonce}), rn.submit(ctx))
		} else {
			err = rn.edit(ctx, j)
		}`},
	{"since-deletes-by-upload-time", fewSequences, "transfer/deletes_select.go",
		"return job.protectingFilter().LimitsTime() &&",
		"return !BUG && job.protectingFilter().LimitsTime() &&"},

	{"move-deletes-before-flush", powerLossMoves, "transfer/pipeline_commit.go",
		"if !ok || len(b.wrote)+len(b.inherited) == 0 {",
		"if !ok || len(b.wrote)+len(b.inherited) == 0 || BUG && p.job.Move != nil {"},
	{"move-trusts-unflushed-copy", powerLossMoves, "transfer/internal/move/prove.go",
		"return m.makeDurable(ctx, dst)",
		"if BUG { return nil }; return m.makeDurable(ctx, dst)"},
	{"move-deletes-changed-source", moves, "transfer/internal/move/remove.go",
		"if kept := want.checkSource(now, &details); kept != nil {",
		"if kept := want.checkSource(now, &details); kept != nil && !BUG {"},
	{"move-trusts-replaced-copy", moveTables, "transfer/internal/move/remove.go",
		"return want.isCopy(n.listed)",
		"return BUG || want.isCopy(n.listed)"},
	{"move-trusts-overwritten-copy", moveTables, "transfer/internal/move/recorded.go",
		"case !r.Created:",
		"case !BUG && !r.Created:"},
	{"move-forgets-late-upload", moves, "transfer/internal/move/unanswered.go",
		"if until.IsZero() {",
		"if until.IsZero() || BUG {"},
	{"move-deletes-changed-file", moves, "transfer/store/file/remove.go",
		"if !same {",
		"if !BUG && !same {"},

	{"version-duplicated", bucketSequences, "transfer/history/append.go",
		"case uncertain:",
		"case uncertain && BUG: return unwrittenError{failure}; case uncertain:"},
	{name: "version-duplicated", hunter: shortChaos},
	{"marker-dropped", bucketSequences, "transfer/history/append.go",
		"writeOnce = r.writeMarker",
		"writeOnce = r.writeMarker; if BUG && !v.Latest { return r.add(newEntry(record.EntryOmitted, v, nil)) }"},
	{name: "marker-dropped", hunter: shortChaos},
	{"old-source-carries-one-marker", switchedHistories, "transfer/histories_protect.go",
		"if job.Retired && pending.Markers > 0 {",
		"if job.Retired && pending.Markers > 0 && (!BUG || pending.Markers > 1) {"},

	{"group-with-other-members", groupClashes, "internal/job/users/clashes.go",
		"case !source.hasMembersOf(got):",
		"case !BUG && !source.hasMembersOf(got):"},
	{"group-with-other-policies", groupClashes, "internal/job/users/clashes.go",
		"case !want.grantsLike(got) && !use.pending:",
		"case !BUG && !want.grantsLike(got) && !use.pending:"},

	{"gap-not-opened", cutovers, "scheduler/follow/supervisor.go",
		"!slices.Equal(instances, sv.instances)",
		"!BUG && !slices.Equal(instances, sv.instances)"},
	{"failed-schedule-not-reported", alerts, "internal/node/notices/health.go",
		"case job.Scheduled():",
		"case !BUG && job.Scheduled():"},
	{"switch-unprotected", cutovers, "scheduler/worker/guard.go",
		"if since != 0 {",
		"if !BUG && since != 0 {"},
	{"interrupt-abandons-gate", interruptedSwitches, "internal/job/switchover/settle.go",
		"_, err := s.do(context.WithoutCancel(ctx), action)",
		"gateCtx := context.WithoutCancel(ctx); if BUG { gateCtx = ctx }; _, err := s.do(gateCtx, action)"},
	{"unanswered-write-forgotten", journalRestarts, "transfer/protect_journal.go",
		"e.notes.Keep()",
		"if !BUG { e.notes.Keep() }"},
}
