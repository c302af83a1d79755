package jobservice

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestResealSide(t *testing.T) {
	const mask = job.MaskedSecret
	// side returns a source with "BUCKET ACCESS SECRET TOKEN CUSTOMER-KEY", in which "-" is empty.
	side := func(text string) *job.Side {
		f := strings.Split(strings.NewReplacer("-", "", "*", mask).Replace(text), " ")
		return &job.Side{
			Role: store.RoleSource, At: store.Location{Scheme: "s3", Bucket: f[0]},
			Credentials: store.Credentials{AccessKey: f[1], SecretKey: f[2], SessionToken: f[3]}, CustomerKey: store.CustomerKey(f[4]),
		}
	}
	svc, j := newService(t), &fsm.Job{ID: "j", Nonce: []byte("0123456789abcdef")}
	for name, c := range map[string]struct {
		stored, given, elsewhere, remote string
		want, changed, problem           string
	}{
		"masked":                          {stored: "b A S T C", given: "b * * * *", want: "b A S T C"},
		"repeated":                        {stored: "b A S T C", given: "b A S T C", want: "b A S T C"},
		"only a customer key":             {stored: "b - - - C", given: "b - - - *", want: "b - - - C"},
		"new customer key":                {stored: "b A S T C", given: "b * * * D", want: "b A S T D", changed: job.FieldCustomerKey},
		"new secret":                      {stored: "b A S - -", given: "b * Z - -", want: "b A Z - -", changed: job.FieldSecretKey},
		"repeated for another bucket":     {stored: "b A S T -", given: "c A S T -", want: "c A S T -"},
		"old token":                       {stored: "b A S T -", given: "b * Z * -", problem: "being replaced"},
		"no stored secret":                {stored: "b - - - -", given: "b * * - -", problem: "no stored value"},
		"no stored customer key":          {stored: "b A S - -", given: "b * * - *", problem: "no stored value"},
		"another bucket":                  {stored: "b A S - -", given: "c * * - -", problem: "different endpoint"},
		"another target":                  {stored: "b A S - -", given: "b * * - -", elsewhere: "watch.queue", problem: "watch.queue"},
		"customer key for another target": {stored: "b - - - C", given: "b - - - *", elsewhere: "watch.queue", problem: "for this store"},
		"customer key for a remote":       {stored: "b - - - C", given: "b - - - *", remote: "new", problem: "for this store"},
	} {
		before := fsm.Side{URL: "s3://b/", CustomerKey: side(c.stored).CustomerKey != ""}
		now := fsm.Side{Remote: c.remote, CustomerKey: side(c.given).CustomerKey != ""}
		if _, err := svc.resealSide(j, side(c.stored), &fsm.Side{}, &before, ""); err != nil {
			t.Fatal(err)
		}
		changed, err := svc.resealSide(j, side(c.given), &before, &now, c.elsewhere)
		checkRejection(t, name+": resealSide()", err, c.problem)
		if c.problem != "" {
			continue
		}
		if got := strings.TrimPrefix(strings.Join(changed, " "), "source."); got != c.changed {
			t.Errorf("%s: resealSide() changed %q, want %q", name, got, c.changed)
		}
		want := side(c.want)
		sealing := job.Sealing{Sealer: svc.Sealer, Job: j.ID, Nonce: j.Nonce, Side: want}
		credentials, err := sealing.Open(now)
		customerKey, _ := sealing.OpenCustomerKey(&now)
		if credentials != want.Credentials || customerKey != want.CustomerKey {
			t.Errorf("%s: resealSide() stored other secrets (error %v), want %s", name, err, c.want)
		}
	}
}

func TestEditAfterTheKeyIsLost(t *testing.T) {
	ctx := job.WithoutStores(t.Context())
	cmd, err := newService(t).Submission(ctx, []byte(editedJob), []byte("0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	j := &fsm.Job{ID: cmd.ID, Nonce: cmd.Nonce, Spec: cmd.Spec, Type: cmd.Kind}
	for masked, want := range map[string]string{"none": "", "SK": "source.secret_key is masked", "DS": "destination.secret_key is masked"} {
		_, err := newService(t).Edit(ctx, j, []byte(strings.Replace(editedJob, masked, job.MaskedSecret, 1)))
		checkRejection(t, "Edit() with a mask for "+masked, err, want)
	}
}

func TestNewJobCannotHaveAMaskedCustomerKey(t *testing.T) {
	for key, want := range map[store.CustomerKey]string{"key": "", job.MaskedSecret: "is masked"} {
		checkRejection(t, "rejectMasks()", rejectMasks(new(conf.Job), job.Sides{Source: &job.Side{CustomerKey: key}}), want)
	}
}
