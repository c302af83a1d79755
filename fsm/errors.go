package fsm

import "errors"

// Errors with which Apply rejects a command. A rejected command does not change the state.
var (
	ErrNoJob      = errors.New("no such job")
	ErrJobExists  = errors.New("a job with this ID already exists")
	ErrJobState   = errors.New("not allowed in the job's current state")
	ErrNoTask     = errors.New("no such task")
	ErrStaleEpoch = errors.New("stale epoch: the task was released or reassigned")
	ErrStaleFrom  = errors.New("the lower bound does not match the task's current position")
	ErrBadRange   = errors.New("the bound is outside the task's range")
	ErrNotPending = errors.New("the task is not pending")
	ErrUnfinished = errors.New("the pass still has unfinished tasks")
	ErrOtherID    = errors.New("the cluster already has a different ID")
	ErrOutdated   = errors.New("the edit is based on an outdated version of the job")
	ErrInvalid    = errors.New("invalid command")
	ErrLevel      = errors.New("not supported at the cluster's feature level")
	ErrQuota      = errors.New("the reservation exceeds the job's remaining stop_after quota")
	ErrChildJob   = errors.New("the job copies one bucket of another job; change that job instead")

	ErrSafeToSwitch  = invalid("the job has reported that it is safe to switch")
	ErrCutoverMinAge = invalid("a job with a relative filter.min_age cannot be cut over")
	ErrHasHistories  = invalid("the job has copied histories, which a pass with only current versions would spoil")
	ErrRepairExpired = invalid("a repair cannot run after the cutover of its job")

	ErrRecordsFull = invalid("too many destinations of removed jobs are on record; release some with brigade ctl destinations release")

	ErrNoToken       = errors.New("no such token")
	ErrTokenExists   = errors.New("a token with this name already exists")
	ErrTooManyTokens = errors.New("too many tokens")

	ErrKeyState    = errors.New("the cluster key does not match the expected key")
	ErrKeyRetired  = errors.New("the cluster key has been retired")
	ErrKeyInUse    = errors.New("stored secrets are still encrypted with this cluster key")
	ErrSealChanged = errors.New("the encrypted value was changed concurrently")

	ErrNoRemote       = errors.New("no such remote")
	ErrRemoteExists   = errors.New("a remote with this name already exists")
	ErrRemoteChanged  = errors.New("the remote was changed concurrently")
	ErrRemoteInUse    = errors.New("an unfinished job uses the remote")
	ErrTooManyRemotes = errors.New("too many remotes")

	ErrDone    = errors.New("the request was already applied with this idempotency key")
	ErrKeyUsed = errors.New("the idempotency key was already used for a different request")
)

// Errors returned by encoding and decoding.
var (
	ErrTooLarge      = errors.New("encoded command is too large")
	ErrUnknownFormat = errors.New("unknown format")
	ErrNewerLevel    = errors.New("written by a newer version")
)
