package api

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/scheduler/follow"
	"github.com/bucketbrigade/brigade/test/output"
)

const webhookPath = "/v1/jobs/w/events"

// SubmitChanges adds a submission to b.submitted.
func (b *bench) SubmitChanges(_ context.Context, _ *fsm.Job, s follow.Submission) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cannot == nil {
		all := &b.submitted
		all.Changes, all.Dropped, all.Gap = append(all.Changes, s.Changes...), all.Dropped+s.Dropped, cmp.Or(all.Gap, s.Gap)
	}
	return b.cannot
}

func (b *bench) submissions() follow.Submission {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.submitted
}

func (b *bench) awaitGap(reason string) {
	b.t.Helper()
	b.eventually("a gap is reported because "+reason, func() bool { return b.submissions().Gap == reason })
}

func photosScope(*fsm.Job) (change.Scope, error) { return change.Scope{Bucket: "photos"}, nil }

// addWatching submits the watching job w.
func (b *bench) addWatching(nonce []byte) {
	b.t.Helper()
	b.must(fsm.RaiseLevel{Level: 2}, fsm.SubmitJob{
		ID: "w", Nonce: nonce, Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: 1,
		Limits: fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchWebhook}},
	})
}

// addSender submits the job w and returns a token that can submit its events.
func (b *bench) addSender() string {
	b.t.Helper()
	b.addWatching(testNonce)
	made, err := b.client.AddToken(b.t.Context(), client.NewToken{Name: "hook", Role: client.RoleEvents, Job: "w"})
	if err != nil || made.Job != "w" {
		b.t.Fatalf("AddToken() = %+v, %v; want a token for job w", made, err)
	}
	return made.Token
}

// senderPair returns a follower and its leader, which both have the job w.
func senderPair(t *testing.T, configure ...func(*Config)) (follower, leader *bench, link *peerLink, token string) {
	t.Helper()
	follower, leader, link = pair(t, configure...)
	token = leader.addSender()
	parsed, _ := auth.Parse(token)
	hash := sha256.Sum256([]byte(auth.Secret(parsed)))
	follower.addWatching(testNonce)
	follower.must(fsm.PutToken{ID: auth.ID(parsed), Name: "hook", Role: fsm.EventSender, Hash: hash[:], Job: "w", Nonce: testNonce})
	return follower, leader, link, token
}

func putEvent(bucket, key string) string {
	return fmt.Sprintf(`{"Records":[{"eventVersion":"2.0","eventName":"s3:ObjectCreated:Put","s3":{"bucket":{"name":%q},"object":{"key":%q}}}]}`, bucket, key)
}

// submit posts a body with the given Authorization header, and checks the status.
func (b *bench) submit(want int, path, authorization, body string) (r client.Receipt) {
	b.t.Helper()
	resp, text := b.request(http.MethodPost, path, body, map[string]string{"Authorization": authorization})
	if err := json.Unmarshal([]byte(text), &r); err != nil || resp.StatusCode != want {
		b.t.Errorf("POST %s with %.40q = %s: %s; want status %d", path, body, resp.Status, text, want)
	}
	return r
}

func basic(credentials string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
}

func TestWebhookAcceptsEverySendersCredentials(t *testing.T) {
	var log output.Buffer
	follower, leader, link, token := senderPair(t, func(c *Config) {
		c.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	})
	history := len(leader.history())
	ways := [][2]string{{"", "Bearer " + token}, {"", basic("ceph:" + token)}, {"", basic(token + ":")}, {"&token=" + token, ""}}
	for _, way := range ways {
		path := webhookPath + "?sender=minio" + way[0]
		follower.submit(200, path, way[1], putEvent("photos", "a+b"))
		if resp, _ := follower.request(http.MethodHead, path, "", map[string]string{"Authorization": way[1]}); resp.StatusCode != 200 {
			t.Errorf("HEAD with %q = %s, want 200", way, resp.Status)
		}
	}
	follower.submit(401, webhookPath+"?token="+token+"x", "", "")
	if got, want := leader.submissions().Changes, slices.Repeat([]change.Change{{Key: "a b", NewestOnly: true}}, len(ways)); !slices.Equal(got, want) {
		t.Errorf("the leader received %v, want %v", got, want)
	}
	if got := len(leader.history()); got != history {
		t.Errorf("the history has %d entries after the events, want %d", got, history)
	}
	seen := log.String()
	for _, r := range link.seen {
		seen += fmt.Sprint(r.URL, r.Header)
	}
	if strings.Contains(seen, token) || strings.Contains(seen, "Basic") {
		t.Errorf("the token was logged or forwarded: %s", seen)
	}
}

func TestOnlyEventsTokensWorkInURLs(t *testing.T) {
	b := newBench(t, calmly)
	token := b.addSender()
	for _, wider := range []string{auth.Bearer(b.token), auth.Bearer(b.hold("o", fsm.Operator, 0))} {
		b.submit(200, webhookPath, "Bearer "+wider, "")
		b.submit(401, webhookPath, basic("x:"+wider), "")
		b.submit(401, webhookPath+"?token="+wider, "", "")
	}
	b.submit(401, "/v1/jobs/w/changes?token="+token, "", "{}")
}

func TestEventsTokenIsLimitedToOneJob(t *testing.T) {
	b := newBench(t)
	bearer := "Bearer " + b.addSender()
	b.bring(fsm.Running)
	for _, rt := range b.server.router.routes {
		for _, id := range []string{"w", "j"} {
			method, path, _ := strings.Cut(strings.NewReplacer("{id}", id, "{name}", "hook").Replace(rt.pattern), " ")
			want := http.StatusForbidden
			if rt.role == roleAnyone || rt.role == fsm.EventSender && id == "w" {
				want = http.StatusOK
			}
			if resp, text := b.request(method, path, "{}", map[string]string{"Authorization": bearer}); resp.StatusCode != want {
				t.Errorf("%s %s = %s: %s; want %d", method, path, resp.Status, text, want)
			}
		}
	}
	b.must(fsm.RemoveJob{Job: "w", Nonce: testNonce})
	b.submit(404, webhookPath, bearer, putEvent("photos", "a"))
	b.addWatching([]byte("fedcba9876543210"))
	b.submit(403, webhookPath, bearer, putEvent("photos", "a"))
	b.submit(403, "/v1/jobs/w/changes", bearer, `{"keys":["a"]}`)
}

func TestInvalidEventsTokens(t *testing.T) {
	b := newBench(t)
	b.bring(fsm.Running)
	for fields, want := range map[string]int{
		`"role":"events"`: 400, `"role":"admin","job":"j"`: 400, `"role":"events","job":"none"`: 404,
		`"role":"events","job":"j"`: 409, // Below level 2, a node may not know the role.
	} {
		b.submit(want, tokensPath, "Bearer "+auth.Bearer(b.token), `{"name":"hook",`+fields+`}`)
	}
}

func TestUnusableEventsAreAcknowledgedAndCounted(t *testing.T) {
	t.Parallel()
	follower, leader, _, token := senderPair(t)
	drop := func(body string) {
		if r := follower.submit(200, webhookPath, "Bearer "+token, body); r.Dropped != 1 || r.Accepted != 0 {
			t.Errorf("receipt for %.40q = %+v, want one dropped event", body, r)
		}
	}
	drop(putEvent("other", "a"))
	leader.eventually("the event is counted", func() bool { return leader.submissions().Dropped == 1 })
	if gap := leader.submissions().Gap; gap != "" {
		t.Errorf("gap after an event for another bucket = %q, want none", gap)
	}
	drop(putEvent("photos", strings.Repeat("a", 2*change.MaxMessage)))
	leader.awaitGap(gapOversized)
	if r := follower.submit(200, webhookPath+"?sender=typo", "Bearer "+token, putEvent("photos", "a")); r.Accepted != 1 || r.Detail == "" {
		t.Errorf("receipt for an unknown sender = %+v, want the event accepted with a remark", r)
	}
}

func TestEventsAfterTheEndAreCounted(t *testing.T) {
	follower, leader, _, token := senderPair(t)
	leader.must(fsm.CancelJob{Job: "w", Nonce: testNonce})
	if r := follower.submit(200, webhookPath, "Bearer "+token, putEvent("photos", "a")); r.Dropped != 1 || r.Accepted != 0 {
		t.Errorf("receipt = %+v, want one dropped event", r)
	}
	leader.eventually("the event is counted", func() bool { return leader.job("w").Watch.Dropped == 1 })
}

func TestUndeliveredEventOpensGap(t *testing.T) {
	t.Parallel()
	t.Run("no leader", func(t *testing.T) {
		follower, leader, _, token := senderPair(t)
		follower.server.router.intake.timeout = 200 * time.Millisecond
		follower.leads("")
		follower.submit(503, webhookPath, "Bearer "+token, putEvent("photos", "a"))
		follower.leads("node-2")
		leader.awaitGap(gapUndelivered)
	})
	t.Run("the leader rejects it", func(t *testing.T) {
		follower, leader, _, token := senderPair(t)
		leader.fails(fsm.ErrInvalid)
		follower.submit(400, webhookPath, "Bearer "+token, putEvent("photos", "a"))
		leader.fails(nil)
		leader.awaitGap(gapUndelivered)
	})
}

func TestFullIntakeOpensGap(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	bearer, budget := "Bearer "+b.addSender(), b.server.router.intake.budget
	budget.TryAcquire(maxIntakeBytes)
	b.submit(429, webhookPath, bearer, putEvent("photos", "a"))
	b.awaitGap(gapFlood)
	budget.Release(maxIntakeBytes)
	b.submit(200, webhookPath, bearer, putEvent("photos", "a"))
}

func TestRefusedConnectionOfSenderOpensGap(t *testing.T) {
	b := newBench(t)
	b.submit(200, webhookPath, "Bearer "+b.addSender(), putEvent("photos", "a"))
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	full := b.server.LimitConnections(plain).(*limitedListener)
	full.Conns.Max = 0
	go full.Accept()
	conn, err := net.Dial("tcp", plain.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	b.awaitGap(gapFlood)
}

func TestSubmitChanges(t *testing.T) {
	follower, leader, _, token := senderPair(t)
	r, err := follower.client.SubmitChanges(t.Context(), "w", []string{"a/b", "\xff", "", strings.Repeat("k", change.MaxKey+1)})
	got, want := leader.submissions().Changes, []change.Change{{Key: "a/b"}, {Key: "\xff"}}
	if err != nil || r.Accepted != 2 || r.Dropped != 2 || !slices.Equal(got, want) {
		t.Errorf("SubmitChanges() = %+v, %v and queued %+v; want two keys dropped and %+v", r, err, got, want)
	}
	const path = "/v1/jobs/w/changes"
	follower.submit(400, path, "Bearer "+token, `{"key":"a"}`)
	follower.submit(400, path, "Bearer "+token, `{"keys":[`+strings.Repeat(`"a",`, change.MaxBatch)+`"a"]}`)
	follower.submit(413, path, "Bearer "+token, strings.Repeat(" ", change.MaxMessage+1))
	leader.bring(fsm.Running)
	follower.submit(409, "/v1/jobs/j/changes", "Bearer "+auth.Bearer(follower.token), `{"keys":["a"]}`)
}

func TestChangesOfAllBuckets(t *testing.T) {
	scope := change.Scope{Selects: func(name string) bool { return name == "photos" }}
	for _, key := range []string{"photos", "./photos/a", "/photos/a"} {
		if got, gap := changesOf(scope, []string{key}); got != nil || gap == "" {
			t.Errorf("changesOf(%q) = %v, %q; want only a gap", key, got, gap)
		}
	}
	got, gap := changesOf(scope, []string{"photos/a/b", "other/a", "photos/"})
	if want := []change.Change{{Bucket: "photos", Key: "a/b"}, {Bucket: "photos"}}; !slices.Equal(got, want) || gap != "" {
		t.Errorf("changesOf() = %v, %q; want %v and no gap", got, gap, want)
	}
}

func TestChangesOfADirectory(t *testing.T) {
	for key, valid := range map[string]bool{
		"a": true, "d/": true, ".a/..b": true, "\xff": true,
		"": false, ".": false, "./a": false, "/a": false, "a/../b": false, "a//b": false, "a\x00": false,
	} {
		if got, gap := changesOf(change.Scope{Paths: true}, []string{key}); (got != nil) != valid || (gap == "") != valid {
			t.Errorf("changesOf(%q) = %v, %q; want a change if it is valid (%t), and otherwise a gap", key, got, gap, valid)
		}
	}
}

func TestUnusableSubmissionOpensGap(t *testing.T) {
	t.Parallel()
	const changes = "/v1/jobs/w/changes"
	for _, c := range []struct {
		path, body string
		status     int
	}{
		{webhookPath, "{", 200},
		{webhookPath, putEvent("photos", ""), 200},
		{webhookPath, putEvent("photos", strings.Repeat("k", change.MaxKey+1)), 200},
		{changes, `{"keys":[""]}`, 200},
		{changes, `{"key":"a"}`, 400},
	} {
		follower, leader, _, token := senderPair(t)
		follower.submit(c.status, c.path, "Bearer "+token, c.body)
		leader.awaitGap(change.GapUnusable)
	}
}

func TestRejectedTokenOfSenderOpensGap(t *testing.T) {
	t.Parallel()
	put := putEvent("photos", "a")
	t.Run("earlier job", func(t *testing.T) {
		follower, leader, _, token := senderPair(t)
		leader.must(fsm.RemoveJob{Job: "w", Nonce: testNonce})
		leader.addWatching([]byte("fedcba9876543210"))
		follower.submit(403, webhookPath, "Bearer "+token, put)
		leader.awaitGap(gapToken)
	})
	t.Run("expired", func(t *testing.T) {
		b := newBench(t)
		expired := b.hold("old", fsm.Operator, 1)
		b.addWatching(testNonce)
		b.submit(401, webhookPath, "Bearer "+auth.Bearer(expired), put)
		b.awaitGap(gapToken)
	})
	t.Run("unknown, from a sender's address", func(t *testing.T) {
		b := newBench(t)
		bearer := "Bearer " + b.addSender()
		b.submit(200, webhookPath, bearer, put)
		b.submit(401, webhookPath, bearer+"x", put)
		b.awaitGap(gapToken)
	})
}

func TestStrangerOpensNoGap(t *testing.T) {
	b := newBench(t, calmly)
	bearer, put := "Bearer "+b.addSender(), putEvent("photos", "a")
	b.submit(401, webhookPath, "", put)
	b.submit(401, webhookPath, bearer+"x", put)
	b.submit(403, webhookPath, "Bearer "+auth.Bearer(b.hold("v", fsm.Viewer, 0)), put)
	b.submit(200, webhookPath, bearer, putEvent("other", "a"))
	b.eventually("the last event is counted", func() bool { return b.submissions().Dropped > 0 })
	if got := b.submissions(); got.Gap != "" || got.Dropped != 1 {
		t.Errorf("the queue received %+v, want one dropped event and no gap", got)
	}
}
