package jobservice

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
)

func TestOnlyAnAdminConfiguresExistingBuckets(t *testing.T) {
	b := newEditBench(t)
	text := b.describe(`"task"`, `"buckets":{"create":true,"existing":"configure"},"task"`)
	_, editErr := b.specs.Edit(t.Context(), b.job, text)
	_, addErr := b.specs.Submission(t.Context(), []byte(strings.ReplaceAll(string(text), "***", "x")), b.job.Nonce)
	for _, err := range []error{editErr, addErr} {
		if err == nil || !strings.Contains(err.Error(), "role admin") {
			t.Errorf("buckets.existing=configure without an admin's token gives %v, want an error that names the role", err)
		}
	}
}

func TestCheckMayEdit(t *testing.T) {
	var plain, configures, verifies, carries conf.Job
	plain.Type = fsm.TypeCopy
	configures.Type, configures.Buckets.Existing = fsm.TypeCopy, fsm.ExistingConfigure
	verifies.Type, verifies.Buckets.Existing = fsm.TypeVerify, fsm.ExistingConfigure
	carries.Migration.Users = true
	for name, c := range map[string]struct {
		edited   *conf.Job
		key      string
		operator bool // whether an operator may change the key
	}{
		"ordinary job":      {&plain, "destination.url", true},
		"verify job":        {&verifies, "destination.url", true},
		"configured bucket": {&configures, "destination.url", false},
		"its settings":      {&configures, "buckets.settings", false},
		"its frozen policy": {&configures, "buckets.changed_rules", true},
		"its limits":        {&configures, "limits.bandwidth", true},
		"carried users":     {&carries, "migration.users_exclude", false},
		"their source":      {&carries, "source.remote", false},
		"their destination": {&carries, "destination.access_key", false},
		"their buckets":     {&carries, "buckets.include", false},
		"their limits":      {&carries, "limits.bandwidth", true},
	} {
		for admin, want := range map[bool]bool{true: true, false: c.operator} {
			if err := checkMayEdit(admin, c.edited, []string{"priority", c.key}); (err == nil) != want {
				t.Errorf("%s: checkMayEdit(%t, %s) = %v, want success: %t", name, admin, c.key, err, want)
			}
		}
	}
}

// newService returns a service whose cluster has turned the given settings on.
func newService(t *testing.T, turnedOn ...string) *Service {
	t.Helper()
	sealer, err := keyring.NewKey().Sealer()
	if err != nil {
		t.Fatal(err)
	}
	svc := &Service{Env: testEnv(), Sealer: sealer, Machine: machineAt(t, fsm.MaxLevel)}
	for i, name := range turnedOn {
		entry, err := fsm.Encode(fsm.SetSettings{Settings: map[string]string{name: "on"}})
		if err != nil {
			t.Fatal(err)
		}
		svc.Machine.Apply(uint64(i+2), entry)
	}
	return svc
}

// checkRejection checks that err contains want, or is nil if want is "".
func checkRejection(t *testing.T, call string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%s = %v, want %q", call, err, want)
	}
}

func TestWhatAnOperatorMaySubmit(t *testing.T) {
	with := func(keys string) string { return strings.Replace(editedJob, "{", "{"+keys+",", 1) }
	move, lock := with(`"move":{"enabled":true}`), with(`"object_lock":{"mode":"compliance","retain_until":"2100-01-31"}`)
	servers := strings.NewReplacer("s3://a/x/", "s3://", "s3://b/", "s3://")
	for name, c := range map[string]struct{ text, turnedOn, want string }{
		"copy":                    {editedJob, "", ""},
		"move":                    {move, settings.AllowComplianceLock, "does not allow moving"},
		"allowed move":            {move, settings.AllowMove, ""},
		"compliance lock":         {lock, settings.AllowMove, "does not allow compliance locks"},
		"allowed compliance lock": {lock, settings.AllowComplianceLock, ""},
		"governance lock":         {strings.Replace(lock, "compliance", "governance", 1), "", ""},
		"users":                   {servers.Replace(with(`"preset":"migrate","buckets":{"all":true},"migration":{"users":true}`)), "", "role admin"},
		"reference":               {strings.Replace(editedJob, "SK", "env:BRIGADE_TEST_UNSET", 1), "", "nodes do not read"},
		"masked secret":           {strings.Replace(editedJob, "DS", job.MaskedSecret, 1), "", "is masked"},
		"relative path":           {`{"source":{"url":"a"},"type":"list"}`, "", "relative path"},
	} {
		svc := newService(t, strings.Fields(c.turnedOn)...)
		_, err := svc.Submission(job.WithoutStores(t.Context()), []byte(c.text), []byte("0123456789abcdef"))
		checkRejection(t, name+": Submission()", err, c.want)
	}
}
