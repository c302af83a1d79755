package notices

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// submitCopy submits the job j, which copies to a bucket, and returns a Sender for its notices.
func (b *watcherBench) submitCopy(source string) *Sender {
	b.t.Helper()
	spec, err := json.Marshal(fsm.Spec{
		Version: 1, ID: "j", Type: fsm.TypeCopy, Source: fsm.Side{URL: source}, Destination: &fsm.Side{URL: "s3://to/"},
	})
	if err != nil {
		b.t.Fatal(err)
	}
	b.must(fsm.RaiseLevel{Level: fsm.MaxLevel}, fsm.SubmitJob{ID: "j", Nonce: jobNonce, Kind: fsm.TypeCopy, Spec: spec})
	return &Sender{configCache: configCache{machine: b.Machine, sealer: testSealer(b.t), now: time.Now}}
}

func TestKeyEditsAreForTheSideThatRejectedTheKeys(t *testing.T) {
	const bucket, both = "s3://from/", "source destination"
	for name, c := range map[string]struct {
		source, reason, side string
		pausedAgain          bool // by the source, before the first notice is sent
		want                 string
	}{
		"diagnosis":         {bucket, "reworded", "destination", false, "destination"},
		"older node":        {bucket, "source s3://from/: denied", "", false, "source"},
		"during a pass":     {bucket, `destination: put "a": denied`, "", false, "destination"},
		"unknown side":      {bucket, "none of the 2 nodes can run the job", "", false, both},
		"side without keys": {"file:///from", "source: permission denied", "", false, ""},
		"a later diagnosis": {bucket, "reworded", "destination", true, both},
	} {
		t.Run(name, func(t *testing.T) {
			watching(t, func(t *testing.T, b *watcherBench) {
				s := b.submitCopy(c.source)
				pause := func(reason, side string) {
					command := fsm.PauseJob{Job: "j", Nonce: jobNonce, Class: "auth", Reason: reason}
					if side != "" {
						command.Diagnosis = &fsm.Diagnosis{Side: side}
					}
					b.must(command)
				}
				pause(c.reason, c.side)
				n := b.mail(0)[0]
				if c.pausedAgain {
					b.must(fsm.ContinueJob{Job: "j", Nonce: jobNonce})
					pause("another reason", "source")
				}
				var sides []string
				for _, edit := range s.notice(t.Context(), n).Job.KeyEdits {
					sides = append(sides, edit.Side)
				}
				if got := strings.Join(sides, " "); got != c.want {
					t.Errorf("notice() has key edits for %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestOnlyAFileSystemThatDeniedAccessIsNamed(t *testing.T) {
	for name, c := range map[string]struct{ source, reason, want string }{
		"directory":      {"file:///from", "source: permission denied", "/from"},
		"the other side": {"file:///from", `destination: put "a": denied`, ""},
		"unknown side":   {"file:///from", "none of the 2 nodes can run the job", ""},
		"bucket":         {"s3://from/dir/", "source: denied", ""},
	} {
		t.Run(name, func(t *testing.T) {
			watching(t, func(t *testing.T, b *watcherBench) {
				s := b.submitCopy(c.source)
				b.must(fsm.PauseJob{Job: "j", Nonce: jobNonce, Class: "auth", Reason: c.reason})
				if got := s.notice(t.Context(), b.mail(0)[0]).Job.DeniedPath; got != c.want {
					t.Errorf("notice() has DeniedPath %q, want %q", got, c.want)
				}
			})
		})
	}
}
