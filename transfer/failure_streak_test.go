package transfer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestFailureStreak(t *testing.T) {
	type event func(*failureStreak, *Job)
	outcome := func(o record.Outcome, class store.Class, reason string) event {
		return func(s *failureStreak, job *Job) {
			s.note(job.Type == TypeVerify, &item{}, &keyResult{Class: string(class), Record: record.Record{Outcome: o, Reason: reason}})
		}
	}
	call := func(side store.Role, op request.Op) event {
		return func(s *failureStreak, _ *Job) { streakLayer{s, side}.End(request.Call{Op: op}) }
	}
	wait := func(d time.Duration) event { return func(*failureStreak, *Job) { <-time.After(d) } }
	denied, unread := outcome(record.Failed, store.Auth, "put: 403"), outcome(record.Failed, store.Auth, "source: get: 403")
	badName, archived := outcome(record.Failed, store.Permanent, "put: 400"), outcome(record.Failed, store.Archived, "source: cold")
	copied, skipped := outcome(record.Copied, "", ""), outcome(record.Skipped, "", "")
	source, destination := store.RoleSource, store.RoleDestination
	for name, test := range map[string]struct {
		events       []event
		verify, idle bool
		want         store.Role // the failing side; empty for none
	}{
		"three denied writes":      {events: []event{denied, denied, denied}, want: destination},
		"three denied reads":       {events: []event{unread, unread, unread}, want: source},
		"one denial, just now":     {events: []event{denied}},
		"one denial, a slow job":   {events: []event{denied, wait(time.Hour)}, want: destination},
		"one bad name, a slow job": {events: []event{badName, wait(time.Hour)}},
		"every name is bad":        {events: []event{badName, badName, badName}, want: destination},
		"archived objects":         {events: []event{archived, archived, archived}},
		"copies in between":        {events: []event{denied, denied, copied, denied, denied}},
		"skips in between":         {events: []event{denied, skipped, denied, skipped, denied}, want: destination},
		"only skips since":         {events: []event{denied, denied, denied, skipped, wait(time.Minute)}},
		"nothing in flight since":  {events: []event{denied, denied, denied, wait(time.Minute)}, idle: true},
		"a part was accepted":      {events: []event{denied, denied, denied, call(destination, request.OpUploadPart)}},
		"a read was served":        {events: []event{unread, unread, unread, call(source, request.OpGet)}},
		"reads work, writes do not": {
			events: []event{denied, denied, denied, call(source, request.OpGet), call(destination, request.OpGet)}, want: destination,
		},
		"verification reads again": {events: []event{denied, denied, denied, call(destination, request.OpGet)}, verify: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				job := &Job{Type: "copy"}
				if test.verify {
					job.Type = "verify"
				}
				var s failureStreak
				for _, e := range test.events {
					e(&s, job)
				}
				if got, ok := s.current(!test.idle); ok != (test.want != "") || ok && got.Side != string(test.want) {
					t.Errorf("current() = %+v, %v, want the failing side %q", got, ok, test.want)
				}
			})
		})
	}
}
