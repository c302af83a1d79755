package users

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var errDenied = new(store.Permissions).Deny(&store.Error{Class: store.Auth, Status: http.StatusForbidden})

// memoryServer is the admin API of one server, for tests of single decisions. The integration tests
// of the migrate command run this package against MinIO.
type memoryServer struct {
	*directory
	t           *testing.T
	root, self  string           // the root user, and the user as whom the job signs in
	failures    map[string]error // by request path
	afterImport func()           // may be nil
	omits       string           // a field that the export of service accounts lacks
	imitation   bool             // accountinfo has the fields of RustFS
	readOnly    bool             // no key may write to a bucket
	requests    []string         // the paths, with " as KEY" if another key than the job's has signed
}

func (s *memoryServer) serve(_ context.Context, r store.AdminRequest) ([]byte, error) {
	s.requests = append(s.requests, strings.TrimSuffix(r.Path+" as "+r.As.AccessKey, " as "))
	if err := s.failures[r.Path]; err != nil {
		return nil, err
	}
	switch name := r.Query.Get("accessKey") + r.Query.Get("group"); r.Path {
	case "export-iam":
		return repack(s.t, s.directory, s.completeAccounts), nil
	case "import-iam":
		return nil, s.load(r.Body)
	case "accountinfo":
		return s.signIn(r.As)
	case "info-service-account":
		k := s.Keys[name]
		return json.Marshal(details{ParentUser: k.Parent, Name: k.title, Expiration: k.Expires})
	case "set-group-status":
		if g, exists := s.Groups[name]; exists {
			g.Disabled = r.Query.Get("status") == "disabled"
			s.Groups[name] = g
		}
	case "update-service-account":
		var update struct {
			NewStatus, NewSecretKey string
			NewPolicy               json.RawMessage
		}
		err := json.Unmarshal(r.Body, &update)
		s.edit(name, func(k *key) {
			k.Disabled, k.secret, k.Inline = update.NewStatus == "off", update.NewSecretKey, canonical(update.NewPolicy)
		})
		return nil, err
	}
	return nil, nil
}

// completeAccounts adds the fields that an export has even if they are empty.
func (s *memoryServer) completeAccounts(file string, text []byte) []byte {
	var accounts map[string]map[string]any
	if !strings.HasSuffix(file, "svcaccts.json") || json.Unmarshal(text, &accounts) != nil {
		return text
	}
	for name, fields := range accounts {
		accounts[name] = map[string]any{"sessionPolicy": nil, "expiration": time.Unix(0, 0)}
		maps.Copy(accounts[name], fields)
		delete(accounts[name], s.omits)
	}
	text, _ = json.Marshal(accounts)
	return text
}

// load applies an import, which enables service accounts and new groups whatever their status.
func (s *memoryServer) load(data []byte) error {
	var a archive
	if err := a.unpack(data); err != nil {
		return err
	}
	imported, err := parse(data)
	if err != nil {
		return err
	}
	maps.Copy(s.Policies, imported.Policies)
	for name, k := range imported.Keys {
		k.Disabled, k.Policies = k.Disabled && k.Parent == "", s.attached(a.userMaps[name])
		s.Keys[name] = k
	}
	for name, g := range imported.Groups {
		s.Groups[name] = group{s.Groups[name].Disabled, g.Members, s.attached(a.groupMaps[name])}
	}
	if s.afterImport != nil {
		s.afterImport()
	}
	return nil
}

func (s *memoryServer) signIn(as store.Credentials) ([]byte, error) {
	k, exists := s.Keys[as.AccessKey]
	switch {
	case as.AccessKey == "":
	case as.AccessKey == s.root, exists && k.secret != as.SecretKey:
		return nil, &store.Error{Class: store.Auth, Status: http.StatusForbidden, Code: "SignatureDoesNotMatch"}
	case !exists || k.Disabled:
		return nil, &store.Error{Class: store.Auth, Status: http.StatusForbidden, Code: "InvalidAccessKeyId"}
	}
	if s.imitation { // AccountInfo in crates/madmin/src/user.rs of https://github.com/rustfs/rustfs
		return fmt.Appendf(nil, `{"account_name":%q,"buckets":[]}`, cmp.Or(as.AccessKey, s.self)), nil
	}
	const format = `{"AccountName":%q,"Buckets":[{"Name":"photos","Access":{"Read":true,"Write":%t}}]}`
	return fmt.Appendf(nil, format, cmp.Or(as.AccessKey, s.self), !s.readOnly), nil
}

func (d *directory) edit(name string, change func(*key)) {
	k := d.Keys[name]
	change(&k)
	d.Keys[name] = k
}

func disable(k *key) { k.Disabled = true }

// scene is a migration of the bucket photos. At first the source has the user app, who may write
// to that bucket, and the destination has no identities.
type scene struct {
	Config
	src, dst     *memoryServer
	otherBuckets []store.Bucket // at the destination
}

func newScene(t *testing.T) *scene {
	var mu sync.Mutex
	start := func() (*memoryServer, Server) {
		s := &memoryServer{directory: newDirectory(), t: t, root: "root", self: "root", failures: map[string]error{}}
		return s, func(ctx context.Context, r store.AdminRequest) ([]byte, error) {
			mu.Lock()
			defer mu.Unlock()
			return s.serve(ctx, r)
		}
	}
	s := new(scene)
	s.src, s.Source = start()
	s.dst, s.Destination = start()
	s.Spec.Users, s.Buckets = true, []fsm.BucketPair{{Source: "photos", Destination: "photos"}}
	s.ListBuckets = func(context.Context) ([]store.Bucket, error) {
		return append([]store.Bucket{{Name: "photos"}}, s.otherBuckets...), nil
	}
	s.src.addUser("app")
	return s
}

func (s *memoryServer) addUser(name string) {
	s.Policies["write"] = allow("s3:*", "p*")
	s.Keys[name] = key{Policies: []string{"write"}, secret: secretMark}
}

// addAccount adds the service account svc.
func (s *memoryServer) addAccount(owner string, changes ...func(*key)) {
	s.Keys["svc"] = key{Parent: owner, secret: secretMark}
	for _, change := range changes {
		s.edit("svc", change)
	}
}

func expiresIn(d time.Duration) func(*key) {
	return func(k *key) { k.Expires = expiryOf(time.Now().Add(d)) }
}

// share gives the destination a bucket outside the migration.
func (s *scene) share() { s.otherBuckets = []store.Bucket{{Name: "payroll"}} }

// signInAsUser makes the job use the key of an ordinary user at the destination.
func (s *scene) signInAsUser() { s.dst.self, s.dst.Keys["job"] = "job", key{secret: secretMark} }

func (s *scene) survey() { s.Stored = *Survey(s.src.t.Context(), s.Config) }

func (s *scene) install() {
	err := Install(s.src.t.Context(), s.Config, func(u fsm.Users) error {
		s.Stored = u
		return nil
	})
	if err != nil {
		s.src.t.Fatalf("Install() = %v, want nil", err)
	}
}

// installCase describes the outcome of Install in a scene.
type installCase struct {
	name          string
	prepare       func(*scene)
	keys          string // the destination's enabled keys afterwards
	problem, left string // parts of those fields of fsm.Users; "" if they must be empty
}

func checkInstall(t *testing.T, cases []installCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newScene(t)
				c.prepare(s)
				s.install()
				enabled := slices.DeleteFunc(slices.Sorted(maps.Keys(s.dst.Keys)), func(name string) bool { return s.dst.Keys[name].Disabled })
				if got := strings.Join(enabled, " "); got != c.keys {
					t.Errorf("Install() left the enabled keys %q, want %q", got, c.keys)
				}
				if want := c.problem == ""; s.Stored.Installed != want {
					t.Errorf("Installed = %t, want %t", s.Stored.Installed, want)
				}
				checkPart(t, "Problem", s.Stored.Problem, c.problem)
				checkPart(t, "Left", s.Stored.Left, c.left)
			})
		})
	}
}

// checkPart checks that got contains want, and is empty if want is.
func checkPart(t *testing.T, field, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s = %q, want %q", field, got, want)
	}
}
