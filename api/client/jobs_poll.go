package client

import (
	"context"
	"net/url"
	"strconv"
	"time"
)

// Phase identifies the step that a job has reached, apart from its progress within that step. It has
// the form STATE/PASS, followed by /STAGE once a cutover has begun.
func (j *Job) Phase() string {
	phase := string(j.State) + "/" + strconv.FormatUint(j.Pass, 10)
	switch {
	case j.Watch.Stage() != "":
		return phase + "/" + j.Watch.Stage()
	case j.Final != nil && j.Final.Cutover != nil:
		return phase + "/" + j.Final.Cutover.Stage
	}
	return phase
}

// maxPollWait limits the wait of a long poll, so that it ends well within clientTimeout.
const maxPollWait = 20 * time.Second

// JobPoller fetches the status of one job repeatedly, and learns of a change of its phase at once.
// It is not safe for concurrent use.
type JobPoller struct {
	client *Client
	id     string
	phase  string    // of the last response; "" at first and after an error
	due    time.Time // the earliest time for the next request
}

// PollJob returns a poller for a job.
func (c *Client) PollJob(id string) *JobPoller { return &JobPoller{client: c, id: id} }

// Next returns the job's status. The first call does not wait. Later calls return when the job's
// Phase changes, or after the interval (20 seconds at most).
//
// A node may respond without waiting, for example if it is of an older release. The next call then
// pauses for the rest of the interval, as it does after an error.
func (p *JobPoller) Next(ctx context.Context, interval time.Duration) (*Job, error) {
	if pause := time.Until(p.due); pause > 0 {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	interval = min(max(interval, 0), maxPollWait)
	path := jobPath(p.id)
	if p.phase != "" {
		path += "?" + url.Values{"phase": {p.phase}, "wait": {interval.String()}}.Encode()
	}
	began := time.Now()
	j, err := get[Job](ctx, p.client, path)
	switch {
	case err != nil:
		p.phase, p.due = "", began.Add(interval)
		return nil, err
	case j.Phase() == p.phase:
		p.due = began.Add(interval)
	default:
		p.phase = j.Phase()
	}
	return j, nil
}
