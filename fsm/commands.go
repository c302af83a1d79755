package fsm

// Type tells commands apart in the log. Numbers are append-only: they are on disk.
type Type byte

// The numbers of the commands. One that is gone stays taken.
const (
	TypeBatch        Type = 1
	TypeSubmitJob    Type = 2
	TypeStartPass    Type = 3
	TypeFinishPass   Type = 4
	TypePauseJob     Type = 5
	TypeContinueJob  Type = 6
	TypeCancelJob    Type = 7
	TypeRetryJob     Type = 8
	TypeAssignTasks  Type = 9
	TypeReleaseTasks Type = 10
	TypeAdvanceTask  Type = 11
	TypeFailTask     Type = 12
	TypeSplitTask    Type = 13
	TypePlanUpload   Type = 14
	TypeOpenUpload   Type = 15
	TypeCloseUpload  Type = 16
	TypeFoldSegments Type = 17
	TypeRemoveJob    Type = 18
	TypeRedoJob      Type = 19
	TypeSetSettings  Type = 20
	TypeSetNode      Type = 21
	TypeSetClusterID Type = 22
	TypeEditJob      Type = 23
	TypeFixPlaces    Type = 25
	TypeShareParts   Type = 26
	TypeSetJobLimits Type = 27
	TypePutToken     Type = 28
	TypeRemoveToken  Type = 29
	TypeRecorded     Type = 30
	TypeOnce         Type = 32
	TypeSwitchKey    Type = 34
	TypeResealJob    Type = 35
	TypeRetireKey    Type = 36
	TypePostNotice   Type = 40
	TypeAckNotices   Type = 41

	TypeResealSetting Type = 42
	TypeRaiseLevel    Type = 43
	TypePlanPass      Type = 44
	TypeReserve       Type = 47

	TypeCheckpointUpload Type = 48
)

// Type implements Command.
func (Batch) Type() Type         { return TypeBatch }
func (SubmitJob) Type() Type     { return TypeSubmitJob }
func (StartPass) Type() Type     { return TypeStartPass }
func (FinishPass) Type() Type    { return TypeFinishPass }
func (PauseJob) Type() Type      { return TypePauseJob }
func (ContinueJob) Type() Type   { return TypeContinueJob }
func (CancelJob) Type() Type     { return TypeCancelJob }
func (RetryJob) Type() Type      { return TypeRetryJob }
func (AssignTasks) Type() Type   { return TypeAssignTasks }
func (ReleaseTasks) Type() Type  { return TypeReleaseTasks }
func (AdvanceTask) Type() Type   { return TypeAdvanceTask }
func (FailTask) Type() Type      { return TypeFailTask }
func (SplitTask) Type() Type     { return TypeSplitTask }
func (PlanUpload) Type() Type    { return TypePlanUpload }
func (OpenUpload) Type() Type    { return TypeOpenUpload }
func (CloseUpload) Type() Type   { return TypeCloseUpload }
func (FoldSegments) Type() Type  { return TypeFoldSegments }
func (RemoveJob) Type() Type     { return TypeRemoveJob }
func (RedoJob) Type() Type       { return TypeRedoJob }
func (SetSettings) Type() Type   { return TypeSetSettings }
func (SetNode) Type() Type       { return TypeSetNode }
func (SetClusterID) Type() Type  { return TypeSetClusterID }
func (FixPlaces) Type() Type     { return TypeFixPlaces }
func (SetJobLimits) Type() Type  { return TypeSetJobLimits }
func (EditJob) Type() Type       { return TypeEditJob }
func (ShareParts) Type() Type    { return TypeShareParts }
func (PutToken) Type() Type      { return TypePutToken }
func (RemoveToken) Type() Type   { return TypeRemoveToken }
func (Recorded) Type() Type      { return TypeRecorded }
func (Once) Type() Type          { return TypeOnce }
func (SwitchKey) Type() Type     { return TypeSwitchKey }
func (ResealJob) Type() Type     { return TypeResealJob }
func (RetireKey) Type() Type     { return TypeRetireKey }
func (PostNotice) Type() Type    { return TypePostNotice }
func (AckNotices) Type() Type    { return TypeAckNotices }
func (ResealSetting) Type() Type { return TypeResealSetting }
func (RaiseLevel) Type() Type    { return TypeRaiseLevel }
func (PlanPass) Type() Type      { return TypePlanPass }
func (Reserve) Type() Type       { return TypeReserve }

// Type implements Command.
func (CheckpointUpload) Type() Type { return TypeCheckpointUpload }

// kind is how a command of one type is read from the log, what it does to the state, and from which level on it may be there.
type kind struct {
	level  int
	decode func(body []byte) (Command, error)
	apply  func(*State, Command) error
}

// commands are all kinds by their numbers, but for those that hold other commands: Batch, Recorded and Once. A new one takes a number, a
// method Type and a line here; tests walk this table.
var commands = map[Type]kind{
	TypeSubmitJob:     since(0, (*State).submitJob),
	TypeStartPass:     since(0, (*State).startPass),
	TypeFinishPass:    since(0, (*State).finishPass),
	TypePauseJob:      since(0, (*State).pauseJob),
	TypeContinueJob:   since(0, (*State).continueJob),
	TypeCancelJob:     since(0, (*State).cancelJob),
	TypeRetryJob:      since(0, (*State).retryJob),
	TypeAssignTasks:   since(0, (*State).assignTasks),
	TypeReleaseTasks:  since(0, (*State).releaseTasks),
	TypeAdvanceTask:   since(0, (*State).advanceTask),
	TypeFailTask:      since(0, (*State).failTask),
	TypeSplitTask:     since(0, (*State).splitTask),
	TypePlanUpload:    since(0, (*State).planUpload),
	TypeOpenUpload:    since(0, (*State).openUpload),
	TypeCloseUpload:   since(0, (*State).closeUpload),
	TypeFoldSegments:  since(0, (*State).foldSegments),
	TypeRemoveJob:     since(0, (*State).removeJob),
	TypeRedoJob:       since(0, (*State).redoJob),
	TypeSetSettings:   since(0, (*State).setSettings),
	TypeSetNode:       since(0, (*State).setNode),
	TypeSetClusterID:  since(0, (*State).setClusterID),
	TypeEditJob:       since(0, (*State).editJob),
	TypeFixPlaces:     since(0, (*State).fixPlaces),
	TypeShareParts:    since(0, (*State).shareParts),
	TypeSetJobLimits:  since(0, (*State).setJobLimits),
	TypePutToken:      since(0, (*State).putToken),
	TypeRemoveToken:   since(0, (*State).removeToken),
	TypeSwitchKey:     since(0, (*State).switchKey),
	TypeResealJob:     since(0, (*State).resealJob),
	TypeRetireKey:     since(0, (*State).retireKey),
	TypePostNotice:    since(0, (*State).postNotice),
	TypeAckNotices:    since(0, (*State).ackNotices),
	TypeResealSetting: since(0, (*State).resealSetting),
	TypePlanPass:      since(1, (*State).planPass),
	TypeReserve:       since(1, (*State).reserve),
	TypeRaiseLevel:    {level: 0, decode: decodeRaiseLevel, apply: applyAs((*State).raiseLevel)}, // every member knows it before the first one is proposed

	TypeCheckpointUpload: since(1, (*State).checkpointUpload),
}

// since makes the kind of a command whose JSON is that of its fields.
func since[C Command](level int, apply func(*State, C) error) kind {
	return kind{level, decodeAs[C], applyAs(apply)}
}

func applyAs[C Command](apply func(*State, C) error) func(*State, Command) error {
	return func(s *State, c Command) error { return apply(s, c.(C)) }
}
