package wire

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

// TestKeysAreAskedForOnce: of many requests one asks the source, the others wait, or go on with keys that still hold.
func TestKeysAreAskedForOnce(t *testing.T) {
	var asked atomic.Int64
	start := time.Now()
	var passed atomic.Int64
	clock := &Clock{Machine: func() time.Time { return start.Add(time.Duration(passed.Load())) }}
	release := make(chan struct{})
	keys := RenewedKeys("x", func(context.Context) (store.Credentials, time.Time, error) {
		n := asked.Add(1)
		<-release
		return store.Credentials{AccessKey: fmt.Sprint(n), SecretKey: "s"}, clock.Now().Add(time.Hour), nil
	}, clock)
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			if c, err := keys.Get(t.Context()); err != nil || c.AccessKey != "1" {
				t.Errorf("Get() = access key %q, %v, want \"1\", nil", c.AccessKey, err)
			}
		})
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	close(release)
	all.Wait()
	if c, err := keys.Get(gone); err != nil || c.AccessKey != "1" || asked.Load() != 1 {
		t.Errorf("%s, %v after %d questions", c.AccessKey, err, asked.Load())
	}
	passed.Store(int64(55 * time.Minute))
	release = make(chan struct{})
	begun := make(chan struct{})
	all.Go(func() {
		close(begun)
		if c, err := keys.Get(t.Context()); err != nil || c.AccessKey != "2" {
			t.Errorf("%s, %v, want the new keys", c.AccessKey, err)
		}
	})
	<-begun
	for asked.Load() != 2 {
		runtime.Gosched()
	}
	if c, err := keys.Get(t.Context()); err != nil || c.AccessKey != "1" {
		t.Errorf("%s, %v while others are got, want those that hold", c.AccessKey, err)
	}
	close(release)
	all.Wait()
}

// TestKeysByAWrongClock: keys that have ended by the machine's clock as they come are not asked for at each request. Once the server has set the
// clock right, they are good until they end.
func TestKeysByAWrongClock(t *testing.T) {
	start := time.Now()
	var passed time.Duration
	clock := &Clock{Machine: func() time.Time { return start.Add(3*time.Hour + passed) }}
	asked := 0
	keys := RenewedKeys("x", func(context.Context) (store.Credentials, time.Time, error) {
		asked++
		return store.Credentials{AccessKey: "a", SecretKey: "s"}, start.Add(passed + time.Hour), nil
	}, clock)
	for _, step := range []struct {
		after   time.Duration
		correct bool
		asked   int
	}{{0, false, 1}, {renewAgain / 2, false, 1}, {renewAgain, false, 2}, {renewAgain + time.Second, true, 2}, {45 * time.Minute, false, 2}, {55 * time.Minute, false, 3}} {
		passed = step.after
		if step.correct {
			clock.Correct(http.Header{"Date": {start.Add(passed).UTC().Format(http.TimeFormat)}})
		}
		if _, err := keys.Get(t.Context()); err != nil || asked != step.asked {
			t.Errorf("after %s: asked for %d times, want %d (%v)", step.after, asked, step.asked, err)
		}
	}
}

// TestRefusedKeys: other keys are tried once for keys that were good, and not for ever.
func TestRefusedKeys(t *testing.T) {
	now := time.Now()
	clock := &Clock{Machine: func() time.Time { return now }}
	issued := 0
	keys := RenewedKeys("x", func(context.Context) (store.Credentials, time.Time, error) {
		issued++
		return store.Credentials{AccessKey: fmt.Sprint("a", issued), SecretKey: "s"}, now.Add(2 * time.Hour), nil
	}, clock)
	get := func() {
		if _, err := keys.Get(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	get()
	if keys.Rejected(nil, false) || GivenKeys(store.Credentials{}).Rejected(nil, false) {
		t.Error("new keys, or a job's own, are refused and tried again")
	}
	now = now.Add(time.Hour)
	for range 3 { // requests that were under way
		if !keys.Rejected(http.Header{"Authorization": {"Credential=a1/"}}, false) {
			t.Error("no other keys are tried")
		}
	}
	get()
	now = now.Add(refetchInterval)
	if keys.Rejected(nil, false) {
		t.Error("keys are tried for ever")
	}
}

// TestKeysThatAreNone: what a program or a service answers is told, but no secret in it.
func TestKeysThatAreNone(t *testing.T) {
	for answer, want := range map[string]string{
		`{"AccessKeyId":"a","AccessKeySecret":"hidden"`:                                "not a JSON document",
		`{"AccessKeyId":"a"}`:                                                          "no credentials",
		`{"Code":"Failed","AccessKeyId":"a","AccessKeySecret":"hidden"}`:               `"Failed"`,
		`{"AccessKeyId":"a","AccessKeySecret":"hidden","Expiration":"tomorrow"}`:       "invalid expiration time",
		`{"TmpSecretId":"a","TmpSecretKey":"hidden","ExpiredTime":"2026-12-18 08:00"}`: "not a JSON document",
	} {
		if _, _, err := parseKeys([]byte(answer)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: %v, want %q", answer, err, want)
		}
	}
	for _, command := range []string{"echo hidden", "exit 3", "no-such-program-here"} {
		_, _, err := programKeys("VARIABLE", command)(t.Context())
		var e *store.Error
		if !errors.As(err, &e) || e.Class != store.Auth || !strings.Contains(e.Hint, "VARIABLE") || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: error = %v, want an auth error with a hint that names VARIABLE, and no secret in the text", command, err)
		}
	}
}

// TestRoleServices: sessions are used where there are any, and a machine without a role is told so.
func TestRoleServices(t *testing.T) {
	for _, session := range []string{"", "X-Session"} {
		service := storetest.NewRoleService(t, "/roles/", session)
		source := RoleService{Base: service.URL, Path: "/roles/", Session: session}
		for _, role := range []string{"", "the-role", "another"} {
			service.Answer(`{"Code":"Success","AccessKeyId":"a","AccessKeySecret":"s","SecurityToken":"t","Expiration":"2026-12-18T08:00:00Z"}`)
			c, ends, err := source.keys(role)(t.Context())
			if good := c.SessionToken == "t" && ends.Hour() == 8; good != (role != "another") || good != (err == nil) {
				t.Errorf("role %q, session %q: error = %v, want valid credentials for every role but \"another\", which must fail", role, session, err)
			}
		}
		service.Answer("")
		if _, _, err := source.keys("")(t.Context()); store.ClassOf(err) != store.Auth || !strings.Contains(err.Error(), "attach a role") {
			t.Errorf("without a role: %v", err)
		}
	}
}

// TestFailuresAreShared: requests that wait for keys do not ask one after the other a service that does not answer.
func TestFailuresAreShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		keys := RenewedKeys("x", func(ctx context.Context) (store.Credentials, time.Time, error) {
			asked++
			<-ctx.Done()
			return store.Credentials{}, time.Time{}, errors.New("no answer")
		}, &Clock{})
		begin := time.Now()
		var all sync.WaitGroup
		for range 64 {
			all.Go(func() {
				if _, err := keys.Get(t.Context()); err == nil {
					t.Error("there are keys")
				}
			})
		}
		all.Wait()
		if took := time.Since(begin); asked > 2 || took > 2*renewTimeout {
			t.Errorf("asked %d times in %v", asked, took)
		}
	})
}
