package bucketsetup

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	versioning = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	tags       = "<Tagging><TagSet><Tag><Key>a</Key></Tag></TagSet></Tagging>"
	never      = 24 * time.Hour
)

// laggingBucket is a bucket in simulated time, whose creation and settings become visible late. For
// the settings, see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketVersioning.html.
// For NoSuchBucket, see pull requests 7930 and 10863 of github.com/hashicorp/terraform-provider-aws.
type laggingBucket struct {
	store.Destination
	bucketLag, settingLag time.Duration
	noMinSize             bool  // the server lacks store.LifecycleMinSize
	readErr, writeErr     error // the results of all reads and writes of settings, if not nil

	visibleAt time.Time // zero until the bucket is created
	documents map[store.BucketConfig]string
	shownAt   map[store.BucketConfig]time.Time
}

func (b *laggingBucket) Check(context.Context) (time.Time, error) {
	if b.visibleAt.IsZero() || time.Now().Before(b.visibleAt) {
		return time.Time{}, &store.Error{Class: store.Misconfigured, Status: http.StatusNotFound, Code: "NoSuchBucket"}
	}
	return time.Now(), nil
}

func (b *laggingBucket) BucketExists(ctx context.Context) (bool, error) {
	_, err := b.Check(ctx)
	return err == nil, nil
}

func (b *laggingBucket) CreateBucket(context.Context, store.BucketOptions) error {
	if !b.visibleAt.IsZero() {
		return &store.Error{Class: store.Permanent, Status: http.StatusConflict, Code: "BucketAlreadyOwnedByYou"}
	}
	b.visibleAt = time.Now().Add(b.bucketLag)
	return nil
}

func (b *laggingBucket) List(store.ListOptions) store.Lister { return emptyLister{} }

type emptyLister struct{ store.Lister }

func (emptyLister) Next(context.Context) ([]store.Object, error) { return nil, io.EOF }
func (emptyLister) Close() error                                 { return nil }

func (b *laggingBucket) HandlesConfig(store.BucketConfig) bool { return true }

func (b *laggingBucket) ReadConfig(ctx context.Context, name store.BucketConfig) ([]byte, error) {
	if _, err := b.Check(ctx); err != nil || time.Now().Before(b.shownAt[name]) {
		return nil, err
	}
	return []byte(b.documents[name]), b.readErr
}

func (b *laggingBucket) WriteConfig(_ context.Context, name store.BucketConfig, document []byte) error {
	if b.writeErr != nil {
		return b.writeErr
	}
	b.documents[name], b.shownAt[name] = string(document), time.Now().Add(b.settingLag)
	if b.noMinSize {
		b.documents[name] = strings.Replace(string(document), minSize("varies_by_storage_class"), "", 1)
	}
	return nil
}

// simulation is a job between two lagging buckets, of which only the source exists.
type simulation struct {
	t        *testing.T
	src, dst laggingBucket
	job      fsm.Job
	spec     fsm.Spec
}

func simulate(t *testing.T, settings []string, test func(*testing.T, *simulation)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, &simulation{
			t: t, job: fsm.Job{Type: fsm.TypeCopy}, spec: fsm.Spec{Buckets: fsm.BucketsSpec{Create: true, Settings: settings}},
			src: laggingBucket{visibleAt: time.Now(), documents: map[store.BucketConfig]string{store.ConfigVersioning: versioning, store.ConfigTags: tags}},
			dst: laggingBucket{documents: map[store.BucketConfig]string{}, shownAt: map[store.BucketConfig]time.Time{}},
		})
	})
}

func (s *simulation) run() error {
	ctx, cancel := context.WithTimeout(s.t.Context(), protocol.BucketTimeout)
	defer cancel()
	side := func(b *laggingBucket) Side {
		return Side{Store: b, At: store.Location{Scheme: "s3", Bucket: "b"}, WrapError: func(err error) error { return err }}
	}
	return Run(ctx, Config{
		Job: &s.job, Spec: s.spec, Source: side(&s.src), Destination: side(&s.dst), Exists: s.dst.BucketExists,
		ListBuckets: func(context.Context) ([]store.Bucket, error) { return nil, nil },
		Retry:       func(_ context.Context, operation func() error) error { return operation() },
		Warn:        func(string) {},
		Advise:      func(assignments ...string) string { return strings.Join(assignments, " ") },
		Commit: func(_ context.Context, b fsm.Bucket) (uint64, error) {
			s.job.Bucket = &b
			CheckCodes(s.t, &s.job)
			return 0, nil
		},
	})
}

// expect calls run, and checks that the outcomes start with want.
func (s *simulation) expect(want string) {
	s.t.Helper()
	if err := s.run(); err != nil {
		s.t.Fatalf("Run() error = %v, want %s", err, want)
	}
	var got []string
	for _, v := range s.job.Bucket.Settings {
		if !strings.HasPrefix(v.Reason, fsm.ReasonNotRequested) {
			got = append(got, strings.TrimSuffix(v.Name+": "+v.Outcome+": "+v.Reason, ": "))
		}
	}
	if !strings.HasPrefix(strings.Join(got, ", "), want) {
		s.t.Errorf("Run() gave the outcomes %q, want %s", got, want)
	}
}

func (s *simulation) endLastPass() { s.job.Bucket.Stage, s.job.Bucket.Final = fsm.StageClosing, true }

func TestNewBucketIsAwaited(t *testing.T) {
	for want, settings := range map[string][]string{"": nil, "tags: copied": {"tags"}} {
		for _, lag := range []time.Duration{30 * time.Second, time.Minute} {
			simulate(t, settings, func(t *testing.T, s *simulation) {
				s.dst.bucketLag = lag
				if lag > maxWait {
					if err := s.run(); err == nil || strings.Count(err.Error(), "not yet visible") != 1 {
						t.Errorf("Run() error = %v, want one report that the bucket is not yet visible", err)
					}
				}
				s.expect(want)
				if exists, _ := s.dst.BucketExists(t.Context()); !exists || !s.job.Bucket.Created {
					t.Errorf("Run() left %+v, and the bucket is visible: %t; want a created, visible bucket", s.job.Bucket, exists)
				}
			})
		}
	}
}

func TestSettingsAreAwaited(t *testing.T) {
	simulate(t, []string{"tags"}, func(_ *testing.T, s *simulation) {
		s.dst.settingLag, s.spec.Versions = 25*time.Second, fsm.VersionsAll
		s.expect("versioning: copied, tags: not copied: " + fsm.ReasonNotVisible)
		time.Sleep(time.Minute)
		s.endLastPass()
		s.expect("versioning: copied, tags: copied")
	})
	simulate(t, []string{"tags"}, func(t *testing.T, s *simulation) {
		s.dst.settingLag, s.spec.Versions = never, fsm.VersionsAll
		if err := s.run(); err == nil || !strings.Contains(err.Error(), "versioning: "+fsm.ReasonNotVisible) {
			t.Errorf("Run() error = %v, want a report that versioning is not yet visible", err)
		}
	})
}

func TestCheckFailsOnlyForDifferencesThatCanBeRemoved(t *testing.T) {
	encryption := func(algorithm, more string) string {
		return "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>" + algorithm +
			"</SSEAlgorithm></ApplyServerSideEncryptionByDefault>" + more + "</Rule></ServerSideEncryptionConfiguration>"
	}
	const amazon = "<BucketKeyEnabled>false</BucketKeyEnabled>"
	for _, c := range []struct {
		src, dst string
		readErr  error
		want     string
	}{
		{encryption("AES256", amazon), "", nil, fsm.OutcomeNotCompared},
		{encryption("AES256", ""), "", errors.ErrUnsupported, fsm.OutcomeNotCompared},
		{encryption("AES256", ""), "<ListBucketResult/>", nil, fsm.OutcomeNotCompared},
		{encryption("AES256", ""), "", nil, fsm.OutcomeDiffers},
		{encryption("aws:kms", amazon), "", nil, fsm.OutcomeDiffers},
		{encryption("AES256", amazon), encryption("aws:kms", ""), nil, fsm.OutcomeDiffers},
	} {
		simulate(t, []string{"encryption"}, func(_ *testing.T, s *simulation) {
			s.job.Type, s.dst.visibleAt, s.dst.readErr = fsm.TypeVerify, time.Now(), c.readErr
			s.src.documents[store.ConfigEncryption], s.dst.documents[store.ConfigEncryption] = c.src, c.dst
			s.expect("encryption: " + c.want)
		})
	}
}

func minSize(value string) string {
	return "<" + store.LifecycleMinSize + ">" + value + "</" + store.LifecycleMinSize + ">"
}

func TestMinSizeOfTransitionsIsCopiedIfTheDestinationHasIt(t *testing.T) {
	lifecycle := func(action, size string) string {
		return "<LifecycleConfiguration><Rule><" + action + "><Days>1</Days></" + action + "></Rule>" + minSize(size) + "</LifecycleConfiguration>"
	}
	for _, c := range []struct {
		action    string
		noMinSize bool
		want      string
	}{{"Transition", false, "copied"}, {"Transition", true, "adapted"}, {"Expiration", true, "copied"}} {
		simulate(t, []string{"lifecycle"}, func(_ *testing.T, s *simulation) {
			delete(s.src.documents, store.ConfigVersioning)
			s.src.documents[store.ConfigLifecycle], s.dst.noMinSize = lifecycle(c.action, "varies_by_storage_class"), c.noMinSize
			s.expect("lifecycle: pending")
			s.endLastPass()
			s.expect("lifecycle: " + c.want)
			s.expect("lifecycle: " + c.want)
			s.job.Type = fsm.TypeVerify
			s.expect("lifecycle: same")
			if !c.noMinSize {
				s.dst.documents[store.ConfigLifecycle] = lifecycle(c.action, store.DefaultLifecycleMinSize)
				s.expect("lifecycle: differs")
			}
		})
	}
}

func TestDeniedPublicPolicyPointsToBlockPublicAccess(t *testing.T) {
	simulate(t, []string{"policy"}, func(_ *testing.T, s *simulation) {
		s.src.documents[store.ConfigPolicy] = `{"Statement":{"Effect":"Allow","Principal":"*"}}`
		s.dst.writeErr = new(store.Permissions).Deny(&store.Error{Class: store.Auth})
		s.expect("policy: pending")
		s.endLastPass()
		s.expect("policy: not copied: the destination denied this public policy; if Block Public Access is on")
		s.dst.writeErr = nil
		s.expect("policy: pending")
		s.endLastPass()
		s.expect("policy: copied")
	})
}
