package switchover

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// A multipart upload can finish only at the server where it began.

const (
	uploadsPoll = time.Second
	remindEvery = 30 * time.Second // between the lines about long uploads
	// maxRevivedAge is the age of the oldest idle upload that a hold checks again. Each costs a request.
	maxRevivedAge = 24 * time.Hour
	// ageError allows for a server that reports its time in whole seconds.
	ageError = 2 * time.Second
	// usualIdle is the time without a new part after which an upload counts as abandoned, and minIdle is
	// the least that Switch.idle replaces it with.
	usualIdle, minIdle = time.Minute, 3 * time.Second
	// habitualAbandons is the number of recently abandoned uploads which shows that more will follow.
	habitualAbandons = 2
	// maxUploadsWait is how long a switch waits while new long uploads keep taking the place of old ones.
	maxUploadsWait = 15 * time.Minute
)

// uploadTime returns the part of the deadline within which a short upload is expected to finish.
func (s *Switch) uploadTime() time.Duration { return s.Deadline * 3 / 8 }

func (s *Switch) noteUnlisted(found *client.GateFindings) {
	if found.Unlisted == "" || s.unlisted {
		return
	}
	s.unlisted = true
	s.UI.Notef("%s; an unlisted upload gets %v to finish, and must be repeated if it takes longer",
		display.Printable(found.Unlisted), s.uploadTime())
}

// awaitLongUploads postpones an attempt while an upload is in progress that would outlast it. It returns a
// time before which no upload in progress began.
func (s *Switch) awaitLongUploads(ctx context.Context) (time.Time, error) {
	var reminded time.Time
	for began := time.Now(); ; {
		asked := time.Now()
		found, err := s.Host.Inspect(ctx, client.GateQuery{Subject: client.GateUploads, MaxIdleSeconds: s.idle.Seconds()})
		if err != nil {
			return time.Time{}, retryable{err}
		}
		s.noteUnlisted(found)
		age := time.Duration(found.UploadAgeSeconds * float64(time.Second))
		if age <= s.uploadTime() {
			if s.outlasted { // An upload that is abandoned from now on would fail this attempt too.
				s.shortenIdle(found)
			}
			return asked.Add(-s.uploadTime() - ageError), nil
		}
		// The wait for the uploads that were already open is finite. Later ones can prolong it for ever.
		beganDuringWait := age < time.Since(began)
		if beganDuringWait && s.shortenIdle(found) {
			continue
		}
		switch {
		case beganDuringWait && time.Since(began) > maxUploadsWait:
			return time.Time{}, fmt.Errorf("for %v, there has always been a multipart upload that takes longer than %v, now that of %s; "+
				"pause the applications that make them, or allow for them with a longer --switch-deadline",
				maxUploadsWait, s.uploadTime(), display.Printable(found.Upload))
		case time.Since(reminded) >= remindEvery:
			reminded = time.Now()
			s.UI.Notef("waiting for the multipart upload of %s to finish, or to be idle for %v",
				display.Printable(found.Upload), cmp.Or(s.idle, usualIdle))
		}
		if err := s.keepWaiting(ctx, began, max(uploadsPoll, 4*time.Since(asked))); err != nil {
			return time.Time{}, err
		}
	}
}

// shortenIdle sets s.idle the first time that applications are found to abandon uploads habitually, and
// reports whether it did.
func (s *Switch) shortenIdle(found *client.GateFindings) bool {
	if s.idle != 0 || found.Abandoned < habitualAbandons {
		return false
	}
	s.idle = min(max(s.uploadTime(), minIdle), usualIdle)
	s.UI.Notef("applications keep abandoning multipart uploads; an upload now counts as abandoned after %v "+
		"without a new part, and must be repeated if it continues after the switch", s.idle)
	return true
}

// openUpload returns the key of an upload that began after a time and has been idle for less than idle,
// or "". An idle of 0 means usualIdle.
func (s *Switch) openUpload(ctx context.Context, since time.Time, idle time.Duration) (string, error) {
	found, err := s.Host.Inspect(ctx, client.GateQuery{
		Subject: client.GateUploads, MaxAgeSeconds: time.Since(since).Seconds(), MaxIdleSeconds: idle.Seconds(),
	})
	if err != nil {
		return "", fmt.Errorf("list the open multipart uploads: %w", err)
	}
	return found.Upload, nil
}

// checkRevivedUploads returns an error if an upload that looked abandoned has continued. It may have had a
// slow part in flight, which it cannot have now that all writes are held. held is when that hold began.
func (s *Switch) checkRevivedUploads(ctx context.Context, held time.Time) error {
	var idle time.Duration
	if s.idle > 0 { // The hold itself may have lasted longer than that.
		idle = time.Since(held) + ageError
	}
	key, err := s.openUpload(ctx, time.Now().Add(-maxRevivedAge), idle)
	if key == "" {
		return err
	}
	s.idle = min(4*s.idle, usualIdle) // Uploads can be slower than assumed.
	return unfinishedError(key)
}

func unfinishedError(key string) error {
	return fmt.Errorf("the multipart upload of %s has not finished", display.Printable(key))
}

// drainUploads waits for the open uploads while the gate holds new ones. It gives up early enough that
// writes are not held for an attempt that cannot succeed.
func (s *Switch) drainUploads(ctx context.Context, since time.Time) error {
	began, wait := time.Now(), 2*holdPoll // A request that has just passed the gate may still create one.
	if s.unlisted {
		wait = s.uploadTime()
	}
	for ; ; wait = 2 * holdPoll {
		tick.Sleep(ctx, wait)
		key, err := s.openUpload(ctx, since, s.idle)
		if key == "" {
			return err
		}
		if time.Since(began) > s.Deadline*3/4 {
			s.outlasted = true
			return unfinishedError(key)
		}
	}
}
