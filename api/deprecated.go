package api

import (
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/scheduler"
)

// Deprecated: Use client.NewToken.
type NewToken = client.NewToken

// Deprecated: Use client.MadeToken.
type MadeToken = client.MadeToken

// Deprecated: Use client.TokenInfo.
type TokenInfo = client.TokenInfo

// Deprecated: Use client.TokenList.
type TokenList = client.TokenList

// Deprecated: Use client.OwnToken.
type OwnToken = client.OwnToken

// Deprecated: Use client.NewLink.
type NewLink = client.NewLink

// Deprecated: Use client.Link.
type Link = client.Link

// Deprecated: Use client.KeyNode.
type KeyNode = client.KeyNode

// Deprecated: Use client.KeySettled.
const KeySettled = client.KeySettled

// Deprecated: Use client.KeyOffered.
const KeyOffered = client.KeyOffered

// Deprecated: Use client.KeySwitched.
const KeySwitched = client.KeySwitched

// Deprecated: Use client.KeyStatus.
type KeyStatus = client.KeyStatus

// Deprecated: Use client.KeyStep.
type KeyStep = client.KeyStep

// Deprecated: Use client.Client.
type Client = client.Client

// Deprecated: Use client.NewClient.
func NewClient(addr string, token client.Token) (*client.Client, error) {
	return client.NewClient(addr, token)
}

// Deprecated: Use client.Token.
type Token = client.Token

// Deprecated: Use client.IsToken.
func IsToken(text []byte) bool { return client.IsToken(text) }

// Deprecated: Use client.TokenFileSizes.
func TokenFileSizes() []int { return client.TokenFileSizes() }

// Deprecated: Use client.LocalToken.
func LocalToken(dir string) (client.Token, error) { return client.LocalToken(dir) }

// Deprecated: Use client.WriteToken.
func WriteToken(path string, t client.Token) error { return client.WriteToken(path, t) }

// Deprecated: Use client.RenewToken.
func RenewToken(path string, t client.Token) (err error) { return client.RenewToken(path, t) }

// Deprecated: Use client.LocalTokenFile.
func LocalTokenFile(dir string) string { return client.LocalTokenFile(dir) }

// Deprecated: Use client.ReadToken.
func ReadToken(path string) (client.Token, error) { return client.ReadToken(path) }

// Deprecated: Use client.WriteAddr.
func WriteAddr(dir, addr string) error { return client.WriteAddr(dir, addr) }

// Deprecated: Use client.AddrFile.
func AddrFile(dir string) string { return client.AddrFile(dir) }

// Deprecated: Use client.ReadAddr.
func ReadAddr(dir string) (string, error) { return client.ReadAddr(dir) }

// Deprecated: Use client.RemoveAddr.
func RemoveAddr(dir string) error { return client.RemoveAddr(dir) }

// Deprecated: Use client.EventReset.
const EventReset = client.EventReset

// Deprecated: Use client.EventJob.
const EventJob = client.EventJob

// Deprecated: Use client.EventNode.
const EventNode = client.EventNode

// Deprecated: Use client.EventLeader.
const EventLeader = client.EventLeader

// Deprecated: Use client.Reset.
type Reset = client.Reset

// Deprecated: Use client.JobChange.
type JobChange = client.JobChange

// Deprecated: Use client.NodeChange.
type NodeChange = client.NodeChange

// Deprecated: Use client.LeaderChange.
type LeaderChange = client.LeaderChange

// Deprecated: Use client.Event.
type Event = client.Event

// Deprecated: Use client.History.
type History = client.History

// Deprecated: Use client.Job.
type Job = client.Job

// Deprecated: Use client.Objects.
type Objects = client.Objects

// Deprecated: Use client.Bytes.
type Bytes = client.Bytes

// Deprecated: Use client.Done.
type Done = client.Done

// Deprecated: Use client.Rate.
type Rate = client.Rate

// Deprecated: Use client.Limits.
type Limits = client.Limits

// Deprecated: Use client.Outage.
type Outage = client.Outage

// Deprecated: Use client.Tasks.
type Tasks = client.Tasks

// Deprecated: Use client.Node.
type Node = client.Node

// Deprecated: Use client.Bottleneck.
type Bottleneck = client.Bottleneck

// Deprecated: Use client.Clocks.
type Clocks = client.Clocks

// Deprecated: Use client.JobList.
type JobList = client.JobList

// Deprecated: Use client.Created.
type Created = client.Created

// Deprecated: Use client.Removed.
type Removed = client.Removed

// Deprecated: Use client.Reason.
type Reason = client.Reason

// Deprecated: Use client.Edited.
type Edited = client.Edited

// Deprecated: Use client.Preview.
type Preview = client.Preview

// Deprecated: Use client.Stored.
type Stored = client.Stored

// Deprecated: Use client.Machines.
type Machines = client.Machines

// Deprecated: Use client.Alive.
const Alive = client.Alive

// Deprecated: Use client.Suspect.
const Suspect = client.Suspect

// Deprecated: Use client.Dead.
const Dead = client.Dead

// Deprecated: Use client.Left.
const Left = client.Left

// Deprecated: Use client.Stopped.
const Stopped = client.Stopped

// Deprecated: Use client.Draining.
const Draining = client.Draining

// Deprecated: Use client.DiskLow.
const DiskLow = client.DiskLow

// Deprecated: Use client.Machine.
type Machine = client.Machine

// Deprecated: Use client.MachineTasks.
type MachineTasks = client.MachineTasks

// Deprecated: Use client.HeldTask.
type HeldTask = client.HeldTask

// Deprecated: Use client.Health.
type Health = client.Health

// Deprecated: Use client.Self.
type Self = client.Self

// Deprecated: Use client.StateHash.
type StateHash = client.StateHash

// Deprecated: Use client.Problem.
type Problem = client.Problem

// Deprecated: Use client.CodeBadRequest.
const CodeBadRequest = client.CodeBadRequest

// Deprecated: Use client.CodeInvalidJob.
const CodeInvalidJob = client.CodeInvalidJob

// Deprecated: Use client.CodeUnauthorized.
const CodeUnauthorized = client.CodeUnauthorized

// Deprecated: Use client.CodeNotFound.
const CodeNotFound = client.CodeNotFound

// Deprecated: Use client.CodeNoMethod.
const CodeNoMethod = client.CodeNoMethod

// Deprecated: Use client.CodeNoJob.
const CodeNoJob = client.CodeNoJob

// Deprecated: Use client.CodeJobExists.
const CodeJobExists = client.CodeJobExists

// Deprecated: Use client.CodeJobState.
const CodeJobState = client.CodeJobState

// Deprecated: Use client.CodeConflict.
const CodeConflict = client.CodeConflict

// Deprecated: Use client.CodeTooLarge.
const CodeTooLarge = client.CodeTooLarge

// Deprecated: Use client.CodeNoLeader.
const CodeNoLeader = client.CodeNoLeader

// Deprecated: Use client.CodeInternal.
const CodeInternal = client.CodeInternal

// Deprecated: Use client.CodeTokenExpired.
const CodeTokenExpired = client.CodeTokenExpired

// Deprecated: Use client.CodeForbidden.
const CodeForbidden = client.CodeForbidden

// Deprecated: Use client.CodeTooMany.
const CodeTooMany = client.CodeTooMany

// Deprecated: Use client.CodeNoToken.
const CodeNoToken = client.CodeNoToken

// Deprecated: Use client.CodeTokenExists.
const CodeTokenExists = client.CodeTokenExists

// Deprecated: Use client.CodeKeyState.
const CodeKeyState = client.CodeKeyState

// Deprecated: Use client.CodeOutdated.
const CodeOutdated = client.CodeOutdated

// Deprecated: Use client.CodeNoRevision.
const CodeNoRevision = client.CodeNoRevision

// Deprecated: Use client.CodeMalformed.
const CodeMalformed = client.CodeMalformed

// Deprecated: Use client.CodeUnknownField.
const CodeUnknownField = client.CodeUnknownField

// Deprecated: Use client.CodeWrongType.
const CodeWrongType = client.CodeWrongType

// Deprecated: Use client.CodeMediaType.
const CodeMediaType = client.CodeMediaType

// Deprecated: Use client.CodeBadKey.
const CodeBadKey = client.CodeBadKey

// Deprecated: Use client.CodeKeyReused.
const CodeKeyReused = client.CodeKeyReused

// Deprecated: Use client.CodeNotReady.
const CodeNotReady = client.CodeNotReady

// Deprecated: Use client.ErrUnreachable.
var ErrUnreachable = client.ErrUnreachable

// Deprecated: Use client.ErrNotHTTP.
var ErrNotHTTP = client.ErrNotHTTP

// Deprecated: Use client.CallError.
type CallError = client.CallError

// Deprecated: Use client.IndexHeader.
const IndexHeader = client.IndexHeader

// Deprecated: Use client.StaleHeader.
const StaleHeader = client.StaleHeader

// Deprecated: Use client.KeyHeader.
const KeyHeader = client.KeyHeader

// Deprecated: Use client.ReplayHeader.
const ReplayHeader = client.ReplayHeader

// Deprecated: Use client.RequestHeader.
const RequestHeader = client.RequestHeader

// Deprecated: Use client.VersionHeader.
const VersionHeader = client.VersionHeader

// Deprecated: Use client.Freshness.
type Freshness = client.Freshness

// Deprecated: Use client.JobRates.
type JobRates = client.JobRates

// Deprecated: Use client.RatePoint.
type RatePoint = client.RatePoint

// Deprecated: Use client.EndpointRates.
type EndpointRates = client.EndpointRates

// Deprecated: Use client.EndpointSeries.
type EndpointSeries = client.EndpointSeries

// Deprecated: Use client.Unheard.
type Unheard = client.Unheard

// Deprecated: Use client.ObjectKey.
type ObjectKey = client.ObjectKey

// Deprecated: Use client.NewKey.
func NewKey(key string) client.ObjectKey { return client.NewKey(key) }

// Deprecated: Use client.KeyError.
type KeyError = client.KeyError

// Deprecated: Use client.NewKeyError.
func NewKeyError(key, class, reason string) client.KeyError {
	return client.NewKeyError(key, class, reason)
}

// Deprecated: Use client.ErrorList.
type ErrorList = client.ErrorList

// Deprecated: Use client.RecordList.
type RecordList = client.RecordList

// Deprecated: Use client.Missing.
type Missing = client.Missing

// Deprecated: Use client.Totals.
type Totals = client.Totals

// Deprecated: Use client.Evidence.
type Evidence = client.Evidence

// Deprecated: Use client.KeyGroup.
type KeyGroup = client.KeyGroup

// Deprecated: Use client.Settled.
const Settled = client.Settled

// Deprecated: Use client.InTask.
const InTask = client.InTask

// Deprecated: Use client.GivenUp.
const GivenUp = client.GivenUp

// Deprecated: Use client.NotFound.
const NotFound = client.NotFound

// Deprecated: Use client.NotBegun.
const NotBegun = client.NotBegun

// Deprecated: Use client.Unknown.
const Unknown = client.Unknown

// Deprecated: Use client.Trace.
type Trace = client.Trace

// Deprecated: Use client.KeyTask.
type KeyTask = client.KeyTask

// Deprecated: Use client.KeyUpload.
type KeyUpload = client.KeyUpload

// Deprecated: Use client.Proof.
type Proof = client.Proof

// Deprecated: Use client.RangeSettled.
const RangeSettled = client.RangeSettled

// Deprecated: Use client.RangeWorking.
const RangeWorking = client.RangeWorking

// Deprecated: Use client.RangeWaiting.
const RangeWaiting = client.RangeWaiting

// Deprecated: Use client.RangeListing.
const RangeListing = client.RangeListing

// Deprecated: Use client.RangeFailed.
const RangeFailed = client.RangeFailed

// Deprecated: Use client.KeySpace.
type KeySpace = client.KeySpace

// Deprecated: Use client.KeyRange.
type KeyRange = client.KeyRange

// Deprecated: Use client.Setting.
type Setting = client.Setting

// Deprecated: Use client.SettingList.
type SettingList = client.SettingList

// Deprecated: Use client.SettingChange.
type SettingChange = client.SettingChange

// Deprecated: Use client.NoticeStatus.
type NoticeStatus = client.NoticeStatus

// Deprecated: Use client.MailReceiver.
const MailReceiver = client.MailReceiver

// Deprecated: Use client.WebhookReceiver.
const WebhookReceiver = client.WebhookReceiver

// Deprecated: Use client.NoticeReceiver.
type NoticeReceiver = client.NoticeReceiver

// Deprecated: Use client.NoticeTest.
type NoticeTest = client.NoticeTest

// Deprecated: Use client.NoticeTests.
type NoticeTests = client.NoticeTests

// Deprecated: Use client.NoticeTested.
type NoticeTested = client.NoticeTested

// Deprecated: Use client.ServerName.
const ServerName = client.ServerName

// Deprecated: Use client.ErrOtherCluster.
var ErrOtherCluster = client.ErrOtherCluster

// Deprecated: Use client.IsLoopback.
func IsLoopback(host string) bool { return client.IsLoopback(host) }

// Deprecated: Use client.ErrNoAuthority.
var ErrNoAuthority = client.ErrNoAuthority

// Deprecated: Use settings.MailHost.
const MailHost = settings.MailHost

// Deprecated: Use settings.MailPort.
const MailPort = settings.MailPort

// Deprecated: Use settings.MailSecurity.
const MailSecurity = settings.MailSecurity

// Deprecated: Use settings.MailCA.
const MailCA = settings.MailCA

// Deprecated: Use settings.MailUser.
const MailUser = settings.MailUser

// Deprecated: Use settings.MailPassword.
const MailPassword = settings.MailPassword

// Deprecated: Use settings.MailFrom.
const MailFrom = settings.MailFrom

// Deprecated: Use settings.MailTo.
const MailTo = settings.MailTo

// Deprecated: Use settings.MailLanguage.
const MailLanguage = settings.MailLanguage

// Deprecated: Use settings.NotifySeverity.
const NotifySeverity = settings.NotifySeverity

// Deprecated: Use settings.NotifyDigest.
const NotifyDigest = settings.NotifyDigest

// Deprecated: Use settings.NotifyStalled.
const NotifyStalled = settings.NotifyStalled

// Deprecated: Use settings.NotifyErrorShare.
const NotifyErrorShare = settings.NotifyErrorShare

// Deprecated: Use settings.NotifyNodeDead.
const NotifyNodeDead = settings.NotifyNodeDead

// Deprecated: Use settings.NotifyNoLeader.
const NotifyNoLeader = settings.NotifyNoLeader

// Deprecated: Use settings.WebhookURL.
const WebhookURL = settings.WebhookURL

// Deprecated: Use settings.WebhookKind.
const WebhookKind = settings.WebhookKind

// Deprecated: Use settings.WebhookSecret.
const WebhookSecret = settings.WebhookSecret

// Deprecated: Use settings.WebhookPrivate.
const WebhookPrivate = settings.WebhookPrivate

// Deprecated: Use settings.WebhookSetting.
func WebhookSetting(name, field string) string { return settings.WebhookSetting(name, field) }

// Deprecated: Use settings.WebhookOf.
func WebhookOf(setting string) (name, field string, ok bool) { return settings.WebhookOf(setting) }

// Deprecated: Use settings.MailAddresses.
func MailAddresses(text string) (all []string, err error) { return settings.MailAddresses(text) }

// Deprecated: Use settings.ParseShare.
func ParseShare(text string) (float64, error) { return settings.ParseShare(text) }

// Deprecated: Use settings.NewWebhook.
func HookOf(name, url string, set map[string]string) *notify.Webhook {
	return settings.NewWebhook(name, url, set)
}

// Deprecated: Use settings.Masked.
const MaskedSetting = settings.Masked

// Deprecated: Use settings.Binding.
func SettingBinding(name string) []byte { return settings.Binding(name) }

// Deprecated: Use settings.IsSecret.
func IsSecretSetting(name string) bool { return settings.IsSecret(name) }

// Deprecated: Use settings.Open.
func OpenSetting(sealer Sealer, name, value string) (string, error) {
	return settings.Open(sealer, name, value)
}

// Deprecated: Use settings.MaxJobs.
const MaxJobs = settings.MaxJobs

// Deprecated: Use settings.MaxTasks.
const MaxTasks = settings.MaxTasks

// Deprecated: Use settings.Stall.
const Stall = settings.Stall

// Deprecated: Use settings.Archived.
const Archived = settings.Archived

// Deprecated: Use settings.LogLevel.
const LogLevel = settings.LogLevel

// Deprecated: Use settings.Level.
const Level = settings.Level

// Deprecated: Use settings.Memory.
const Memory = settings.Memory

// Deprecated: The server no longer uses this type.
type Events string

// Deprecated: The server no longer uses this type.
type Exposition string

// Deprecated: The server no longer uses this type.
type Segment []byte

// BucketJob is one bucket in the current pass of a parent job.
type BucketJob = jobstatus.BucketJob

// NewJob converts a job to its API document, using only committed counts.
func NewJob(job *fsm.Job) client.Job { return jobstatus.NewJob(job) }

// NewWatch returns the status of a job's watch at the given time, or nil if it does not watch.
func NewWatch(job *fsm.Job, now time.Time) *client.Watch { return jobstatus.NewWatch(job, now) }

// NewBottleneck converts a bottleneck to its API document. It returns nil if the cause is unknown.
func NewBottleneck(b scheduler.Bottleneck) *client.Bottleneck { return jobstatus.NewBottleneck(b) }

// NewFailing converts the failures in a job's status.
func NewFailing(all []scheduler.Failing) []client.Failing { return jobstatus.NewFailing(all) }

// NewListLines returns the line counts in c, or nil if they are unknown.
func NewListLines(c fsm.Counts) *client.ListLines { return jobstatus.NewListLines(c) }

// NewKeyTask describes task t, which is responsible for key.
func NewKeyTask(t *fsm.Task, key string) *client.KeyTask { return jobstatus.NewKeyTask(t, key) }

// NewBucket returns the bucket of a single-bucket job, or nil if the job has not set it up.
func NewBucket(job *fsm.Job) *client.Bucket { return jobstatus.NewBucket(job) }

// NewBucketSettings converts the outcomes of a bucket's settings to their API documents.
func NewBucketSettings(stored []fsm.BucketSetting) []client.BucketSetting {
	return jobstatus.NewBucketSettings(stored)
}

// BucketsOf returns the buckets of a parent, ordered by name. It returns nil for any other job.
func BucketsOf(s *fsm.State, parent *fsm.Job) []BucketJob { return jobstatus.BucketsOf(s, parent) }

// SummarizeBuckets summarizes the result of BucketsOf. It returns nil unless job is a parent.
func SummarizeBuckets(job *fsm.Job, buckets []BucketJob) *client.BucketSummary {
	return jobstatus.SummarizeBuckets(job, buckets)
}

// ListBuckets returns up to limit of a job's buckets whose names follow after.
func ListBuckets(s *fsm.State, job *fsm.Job, after string, limit int) *client.BucketList {
	return jobstatus.ListBuckets(s, job, after, limit)
}

// SameReason reports whether two reasons why a node gets no tasks differ only in request IDs.
func SameReason(a, b string) bool { return scheduler.SameReason(a, b) }
