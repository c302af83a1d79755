package fsm

import (
	"bytes"
	"fmt"
	"reflect"
)

// Type identifies the kind of a command in the log. The numbers are stored on disk, so a new
// command must use the next number above the highest one, and never fill a gap.
type Type byte

// The commands that wrap other commands. They have their own encodings, and are not in the commands
// table.
const (
	TypeBatch    Type = 1
	TypeRecorded Type = 30
	TypeOnce     Type = 32
)

// Type implements Command.
func (Batch) Type() Type              { return TypeBatch }
func (SubmitJob) Type() Type          { return 2 }
func (StartPass) Type() Type          { return 3 }
func (FinishPass) Type() Type         { return 4 }
func (PauseJob) Type() Type           { return 5 }
func (ContinueJob) Type() Type        { return 6 }
func (CancelJob) Type() Type          { return 7 }
func (RetryJob) Type() Type           { return 8 }
func (AssignTasks) Type() Type        { return 9 }
func (ReleaseTasks) Type() Type       { return 10 }
func (AdvanceTask) Type() Type        { return 11 }
func (FailTask) Type() Type           { return 12 }
func (SplitTask) Type() Type          { return 13 }
func (PlanUpload) Type() Type         { return 14 }
func (OpenUpload) Type() Type         { return 15 }
func (CloseUpload) Type() Type        { return 16 }
func (FoldSegments) Type() Type       { return 17 }
func (RemoveJob) Type() Type          { return 18 }
func (RedoJob) Type() Type            { return 19 }
func (SetSettings) Type() Type        { return 20 }
func (SetNode) Type() Type            { return 21 }
func (SetClusterID) Type() Type       { return 22 }
func (EditJob) Type() Type            { return 23 }
func (FixPlaces) Type() Type          { return 25 }
func (ShareParts) Type() Type         { return 26 }
func (SetJobLimits) Type() Type       { return 27 }
func (PutToken) Type() Type           { return 28 }
func (RemoveToken) Type() Type        { return 29 }
func (Recorded) Type() Type           { return TypeRecorded }
func (Once) Type() Type               { return TypeOnce }
func (SwitchKey) Type() Type          { return 34 }
func (ResealJob) Type() Type          { return 35 }
func (RetireKey) Type() Type          { return 36 }
func (PostNotice) Type() Type         { return 40 }
func (AckNotices) Type() Type         { return 41 }
func (ResealSetting) Type() Type      { return 42 }
func (RaiseLevel) Type() Type         { return 43 }
func (PlanPass) Type() Type           { return 44 }
func (Reserve) Type() Type            { return 47 }
func (CheckpointUpload) Type() Type   { return 48 }
func (AbandonPass) Type() Type        { return 49 }
func (NameNodes) Type() Type          { return 50 }
func (PutRemote) Type() Type          { return 51 }
func (RemoveRemote) Type() Type       { return 52 }
func (ResealRemote) Type() Type       { return 53 }
func (CarryEvidence) Type() Type      { return 54 }
func (ListBuckets) Type() Type        { return 55 }
func (SetBucket) Type() Type          { return 56 }
func (SetFeed) Type() Type            { return 57 }
func (QueueChanges) Type() Type       { return 58 }
func (TrimChanges) Type() Type        { return 59 }
func (DispatchChanges) Type() Type    { return 60 }
func (CollectChanges) Type() Type     { return 61 }
func (StepGate) Type() Type           { return 89 }
func (StepCutover) Type() Type        { return 62 }
func (LocateJob) Type() Type          { return 63 }
func (ReleaseDestination) Type() Type { return 64 }
func (SetWait) Type() Type            { return 65 }
func (SetBucketWait) Type() Type      { return 83 }
func (SetStepFailure) Type() Type     { return 86 }
func (PutInvitation) Type() Type      { return 66 }
func (RevokeInvitation) Type() Type   { return 67 }
func (RedeemInvitation) Type() Type   { return 68 }
func (LinkAuthority) Type() Type      { return 69 }
func (LoadDestinations) Type() Type   { return 70 }
func (RecordCheck) Type() Type        { return 71 }
func (SetUsers) Type() Type           { return 72 }

// commandKind describes one type of command: its number, the level that introduced it, and how to
// decode and apply it.
type commandKind struct {
	number Type
	level  int
	decode func(body []byte) (Command, error)
	apply  func(*State, Command) error
}

// commands is the table of all commands, which tests also iterate over. A new command needs a Type
// method above and a row here.
var commands = byNumber([]commandKind{
	sinceLevel(0, (*State).submitJob),
	sinceLevel(0, onJob((*State).startPass)),
	sinceLevel(0, onJob((*State).finishPass)),
	sinceLevel(0, onJob((*State).pauseJob)),
	sinceLevel(0, onJob((*State).continueJob)),
	sinceLevel(0, onJob((*State).cancelJob)),
	sinceLevel(0, onJob((*State).retryJob)),
	sinceLevel(0, (*State).assignTasks),
	sinceLevel(0, (*State).releaseTasks),
	sinceLevel(0, (*State).advanceTask),
	sinceLevel(0, (*State).failTask),
	sinceLevel(0, (*State).splitTask),
	sinceLevel(0, (*State).planUpload),
	sinceLevel(0, (*State).openUpload),
	sinceLevel(0, (*State).closeUpload),
	sinceLevel(0, onJob((*State).foldSegments)),
	sinceLevel(0, onJob((*State).removeJob)),
	sinceLevel(0, onJob((*State).redoJob)),
	sinceLevel(0, (*State).setSettings),
	sinceLevel(0, (*State).setNode),
	sinceLevel(0, (*State).setClusterID),
	sinceLevel(0, onJob((*State).editJob)),
	sinceLevel(0, onJob((*State).fixPlaces)),
	sinceLevel(0, (*State).shareParts),
	sinceLevel(0, onJob((*State).setJobLimits)),
	sinceLevel(0, (*State).putToken),
	sinceLevel(0, (*State).removeToken),
	sinceLevel(0, (*State).switchKey),
	sinceLevel(0, onJob((*State).resealJob)),
	sinceLevel(0, (*State).retireKey),
	sinceLevel(0, (*State).postNotice),
	sinceLevel(0, (*State).ackNotices),
	sinceLevel(0, (*State).resealSetting),
	// RaiseLevel is proposed only after every node supports it.
	{RaiseLevel{}.Type(), 0, decodeRaiseLevel, applyAs((*State).raiseLevel)},
	sinceLevel(1, onJob((*State).planPass)),
	sinceLevel(1, (*State).reserve),
	sinceLevel(1, (*State).checkpointUpload),
	sinceLevel(2, onJob((*State).abandonPass)),
	sinceLevel(2, (*State).nameNodes),
	sinceLevel(2, (*State).putRemote),
	sinceLevel(2, (*State).removeRemote),
	sinceLevel(2, (*State).resealRemote),
	sinceLevel(2, onJob((*State).carryEvidence)),
	sinceLevel(2, onJob((*State).listBuckets)),
	sinceLevel(2, onJob((*State).setBucket)),
	sinceLevel(2, onJob((*State).setFeed)),
	sinceLevel(2, onJob((*State).queueChanges)),
	sinceLevel(2, onJob((*State).trimChanges)),
	sinceLevel(2, onJob((*State).dispatchChanges)),
	sinceLevel(2, onJob((*State).collectChanges)),
	sinceLevel(2, onJob((*State).stepCutover)),
	sinceLevel(5, onJob((*State).stepGate)),
	sinceLevel(3, onJob((*State).locateJob)),
	sinceLevel(3, (*State).releaseDestination),
	sinceLevel(4, onJob((*State).setWait)),
	sinceLevel(5, onJob((*State).setBucketWait)),
	sinceLevel(5, onJob((*State).setStepFailure)),
	sinceLevel(4, (*State).putInvitation),
	sinceLevel(4, (*State).revokeInvitation),
	sinceLevel(4, (*State).redeemInvitation),
	sinceLevel(4, (*State).linkAuthority),
	sinceLevel(4, (*State).loadDestinations),
	sinceLevel(4, onJob((*State).recordCheck)),
	sinceLevel(4, onJob((*State).setUsers)),
})

func byNumber(kinds []commandKind) map[Type]commandKind {
	table := map[Type]commandKind{}
	for _, k := range kinds {
		if _, taken := table[k.number]; taken || !recordable(k.number) {
			panic(fmt.Sprintf("fsm: two commands have the number %d", k.number))
		}
		table[k.number] = k
	}
	return table
}

// sinceLevel describes a command that is encoded as the JSON of its fields.
func sinceLevel[C Command](level int, apply func(*State, C) error) commandKind {
	var c C
	return commandKind{c.Type(), level, decodeAs[C], applyAs(apply)}
}

func applyAs[C Command](apply func(*State, C) error) func(*State, Command) error {
	return func(s *State, c Command) error { return apply(s, c.(C)) }
}

// jobCommand is a command that changes an existing job.
type jobCommand interface {
	target() (id string, nonce []byte)
}

func (c AbandonPass) target() (string, []byte)  { return c.Job, c.Nonce }
func (c CancelJob) target() (string, []byte)    { return c.Job, c.Nonce }
func (c ContinueJob) target() (string, []byte)  { return c.Job, c.Nonce }
func (c EditJob) target() (string, []byte)      { return c.Job, c.Nonce }
func (c FinishPass) target() (string, []byte)   { return c.Job, c.Nonce }
func (c FixPlaces) target() (string, []byte)    { return c.Job, c.Nonce }
func (c FoldSegments) target() (string, []byte) { return c.Job, c.Nonce }
func (c ListBuckets) target() (string, []byte)  { return c.Job, c.Nonce }
func (c PauseJob) target() (string, []byte)     { return c.Job, c.Nonce }
func (c PlanPass) target() (string, []byte)     { return c.Job, c.Nonce }
func (c RedoJob) target() (string, []byte)      { return c.Job, c.Nonce }
func (c RemoveJob) target() (string, []byte)    { return c.Job, c.Nonce }
func (c ResealJob) target() (string, []byte)    { return c.Job, c.Nonce }
func (c RetryJob) target() (string, []byte)     { return c.Job, c.Nonce }
func (c SetJobLimits) target() (string, []byte) { return c.Job, c.Nonce }
func (c StartPass) target() (string, []byte)    { return c.Job, c.Nonce }

func (c SetFeed) target() (string, []byte)         { return c.Job, c.Nonce }
func (c QueueChanges) target() (string, []byte)    { return c.Job, c.Nonce }
func (c TrimChanges) target() (string, []byte)     { return c.Job, c.Nonce }
func (c DispatchChanges) target() (string, []byte) { return c.Job, c.Nonce }
func (c CollectChanges) target() (string, []byte)  { return c.Job, c.Nonce }
func (c StepCutover) target() (string, []byte)     { return c.Job, c.Nonce }
func (c CarryEvidence) target() (string, []byte)   { return c.Job, c.Nonce }
func (c LocateJob) target() (string, []byte)       { return c.Job, c.Nonce }
func (c SetWait) target() (string, []byte)         { return c.Job, c.Nonce }
func (c SetBucketWait) target() (string, []byte)   { return c.Job, c.Nonce }

// onJob looks up a command's job and passes it to apply. A job with the same ID but a different
// nonce does not match.
func onJob[C jobCommand](apply func(*State, *Job, C) error) func(*State, C) error {
	return func(s *State, c C) error {
		id, nonce := c.target()
		job := s.jobs[id]
		if job == nil || !bytes.Equal(job.Nonce, nonce) {
			return ErrNoJob
		}
		if err := s.checkRole(job, c); err != nil {
			return err
		}
		return apply(s, job, c)
	}
}

// WorkerCommand is a command that workers are allowed to send. The leader rejects any other command
// from a worker.
type WorkerCommand interface {
	Command
	// Leases returns the leases that the command acts on. The leader rejects the command if any of
	// them belongs to a node other than the sender.
	Leases() []TaskEpoch
}

// Leases implements WorkerCommand.
func (c ReleaseTasks) Leases() []TaskEpoch { return c.Tasks }

// Leases implements WorkerCommand.
func (c AdvanceTask) Leases() []TaskEpoch { return []TaskEpoch{{c.Task, c.Epoch}} }

// Leases implements WorkerCommand.
func (c FailTask) Leases() []TaskEpoch { return []TaskEpoch{{c.Task, c.Epoch}} }

// Leases implements WorkerCommand.
func (c SplitTask) Leases() []TaskEpoch { return []TaskEpoch{{c.Task, c.Epoch}} }

// Leases implements WorkerCommand.
func (c PlanUpload) Leases() []TaskEpoch { return []TaskEpoch{{c.Task, c.Epoch}} }

// Leases implements WorkerCommand.
func (c OpenUpload) Leases() []TaskEpoch { return []TaskEpoch{{c.Task, c.Epoch}} }

// Leases implements WorkerCommand.
func (c CheckpointUpload) Leases() []TaskEpoch { return []TaskEpoch{{c.Task, c.Epoch}} }

// Leases implements WorkerCommand.
func (c CloseUpload) Leases() []TaskEpoch { return []TaskEpoch{{c.Task, c.Epoch}} }

// Leases implements WorkerCommand.
func (c ShareParts) Leases() []TaskEpoch { return []TaskEpoch{{c.Task, c.Epoch}} }

// Leases implements WorkerCommand.
func (c Reserve) Leases() []TaskEpoch { return []TaskEpoch{{c.Task, c.Epoch}} }

// Stamp returns a copy of c with its "At int64" field, if it has one, set to now. The state machine
// has no clock, so the leader passes the time to it this way.
func Stamp(c Command, now int64) Command {
	switch c := c.(type) {
	case nil:
		return nil
	case Recorded:
		c.Event.At, c.Command = now, Stamp(c.Command, now)
		return c
	case Once:
		c.Recorded = Stamp(c.Recorded, now).(Recorded)
		return c
	}
	stamped := reflect.New(reflect.TypeOf(c)).Elem()
	stamped.Set(reflect.ValueOf(c))
	if at := stamped.FieldByName("At"); at.Kind() == reflect.Int64 {
		at.SetInt(now)
	}
	return stamped.Interface().(Command)
}
