package switchover

import (
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// A multipart upload can finish only at the server where it began.

const (
	uploadsPoll = time.Second
	remindEvery = 30 * time.Second // between the lines about long uploads
	// maxRevivedAge is the age of the oldest idle upload that a hold checks again. Each costs a request.
	maxRevivedAge = 24 * time.Hour
	// ageError allows for a server that reports its time in whole seconds.
	ageError = 2 * time.Second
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
		found, err := s.Host.Inspect(ctx, client.GateQuery{Subject: client.GateUploads})
		if err != nil {
			return time.Time{}, retryable{err}
		}
		s.noteUnlisted(found)
		if found.UploadAgeSeconds <= s.uploadTime().Seconds() {
			return asked.Add(-s.uploadTime() - ageError), nil
		}
		if time.Since(reminded) >= remindEvery {
			reminded = time.Now()
			s.UI.Notef("waiting for the multipart upload of %s to finish, or to be idle for a minute", display.Printable(found.Upload))
		}
		if err := s.keepWaiting(ctx, began, max(uploadsPoll, 4*time.Since(asked))); err != nil {
			return time.Time{}, err
		}
	}
}

// openUpload returns the key of an upload in progress that began after a time, or "".
func (s *Switch) openUpload(ctx context.Context, since time.Time) (string, error) {
	found, err := s.Host.Inspect(ctx, client.GateQuery{Subject: client.GateUploads, MaxAgeSeconds: time.Since(since).Seconds()})
	if err != nil {
		return "", fmt.Errorf("list the open multipart uploads: %w", err)
	}
	return found.Upload, nil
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
		sleep(ctx, wait)
		key, err := s.openUpload(ctx, since)
		if key == "" {
			return err
		}
		if time.Since(began) > s.Deadline*3/4 {
			return unfinishedError(key)
		}
	}
}
