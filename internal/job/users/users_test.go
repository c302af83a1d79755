package users

import (
	"archive/zip"
	"bytes"
	"compress/flate"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/seeds"
)

const secretMark = "hush-hush"

func allow(action, resource string) policy { return rule("Allow", action, resource, "") }

func rule(effect, action, resource, more string) policy {
	return canonical(fmt.Appendf(nil, `{"Version":"2012-10-17","Statement":[{"Effect":%q,"Action":[%q],"Resource":["arn:aws:s3:::%s"]%s}]}`,
		effect, action, resource, more))
}

func randomDirectory(rnd *rand.Rand) *directory {
	d := newDirectory()
	some := func(prefix string, n int) (names []string) {
		for i := range n {
			if rnd.IntN(2) == 0 {
				names = append(names, fmt.Sprint(prefix, i))
			}
		}
		return names
	}
	randomPolicy := func() policy {
		return rule([]string{"Allow", "Allow", "Deny"}[rnd.IntN(3)], []string{"s3:*", "s3:GetObject", "s3:Put*"}[rnd.IntN(3)],
			[]string{"*", "a/*", "b/x*"}[rnd.IntN(3)], "")
	}
	for i := range 3 {
		user := fmt.Sprint("用户 ", i)
		d.Policies[fmt.Sprint("p", i)] = randomPolicy()
		d.Keys[user] = key{Disabled: rnd.IntN(4) == 0, Policies: some("p", 3), secret: secretMark}
		d.Groups[fmt.Sprint("g", i)] = group{rnd.IntN(6) == 0, some("用户 ", 3), some("p", 3)}
		account := key{Disabled: rnd.IntN(4) == 0, Parent: user, secret: secretMark + `"<`, title: "t"}
		if rnd.IntN(2) == 0 {
			account.Inline, account.Expires = randomPolicy(), time.Unix(1<<33, 0).UTC()
		}
		d.Keys[fmt.Sprint("k", i)] = account
	}
	return d
}

func TestParseReversesPack(t *testing.T) {
	rnd := rand.New(rand.NewPCG(seeds.For(t), 0))
	for range 50 {
		d := randomDirectory(rnd)
		data, err := d.pack()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := parse(data); err != nil || !reflect.DeepEqual(got.clone(), d.clone()) {
			t.Fatalf("parse(pack(d)) = %+v, %v, want %+v", got, err, d)
		}
	}
}

// repack returns an archive whose files have been changed by edit. A nil result omits the file.
func repack(t *testing.T, d *directory, edit func(name string, text []byte) []byte) []byte {
	data, _ := d.pack()
	from, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	to := zip.NewWriter(&out)
	for _, file := range from.File {
		r, _ := file.Open()
		text, _ := io.ReadAll(r)
		if text = edit(file.Name, text); text != nil {
			w, _ := to.CreateHeader(&zip.FileHeader{Name: file.Name})
			_, _ = w.Write(text)
		}
	}
	if err := to.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestDamagedArchivesRevealNoSecret(t *testing.T) {
	rnd := rand.New(rand.NewPCG(seeds.For(t), 0))
	for range 200 {
		data := repack(t, randomDirectory(rnd), func(_ string, text []byte) []byte {
			if rnd.IntN(4) == 0 {
				text[rnd.IntN(len(text))] = `{}[]",:0x`[rnd.IntN(9)]
			}
			return text
		})
		if rnd.IntN(4) == 0 {
			data[rnd.IntN(len(data))]++
		}
		d, err := parse(data)
		shown := fmt.Sprint(err)
		if err == nil {
			text, _ := io.ReadAll(flate.NewReader(bytes.NewReader(baseline{directory: d}.encode())))
			shown = string(text)
		}
		if strings.Contains(shown, secretMark) {
			t.Fatalf("the error or the baseline has a secret: %s", shown)
		}
	}
}

func TestIncompleteAndHugeArchivesAreRejected(t *testing.T) {
	for want, text := range map[string][]byte{"lacks": nil, "larger than 32 MiB": make([]byte, maxArchive+1)} {
		_, err := parse(repack(t, newDirectory(), func(name string, old []byte) []byte {
			if strings.HasSuffix(name, "group_mappings.json") {
				return text
			}
			return old
		}))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("parse() error = %v, want %q", err, want)
		}
	}
}

func TestRestoreChangesNothingUnlessWritesWereRevoked(t *testing.T) {
	rnd := rand.New(rand.NewPCG(seeds.For(t), 0))
	for range 200 {
		earlier, present := randomDirectory(rnd), randomDirectory(rnd)
		base := decodeBaseline(baseline{directory: earlier}.encode())
		if same, removed := restore(earlier, base.directory); removed != nil || !reflect.DeepEqual(same, earlier.clone()) {
			t.Fatalf("restore(d, d) = %+v, %q, want d", same, removed)
		}
		restored, _ := restore(present, base.directory)
		for name := range present.Keys {
			was := earlier.rightsOf(name)
			if restored.rightsOf(name).writesLess(was) {
				t.Fatalf("restore() leaves %s with %+v, want the writes of %+v", name, restored.rightsOf(name), was)
			}
		}
	}
}

func TestAcceptedRevocationsAreNeverRestored(t *testing.T) {
	rnd := rand.New(rand.NewPCG(seeds.For(t), 0))
	for range 200 {
		earlier, accepted := randomDirectory(rnd), randomDirectory(rnd)
		delete(accepted.Keys, "k0")
		base := decodeBaseline(baseline{directory: earlier}.next(accepted, true).encode())
		stopped := accepted.clone()
		for name, k := range stopped.Keys {
			k.Disabled = true
			stopped.Keys[name] = k
		}
		next := base.next(stopped, false)
		for name := range earlier.Keys {
			if accepted.rightsOf(name).writesLess(next.rightsOf(name)) || len(next.Removed) > 0 {
				t.Fatalf("next() gives %s %+v and has Removed = %q, want only the accepted rights", name, next.rightsOf(name), next.Removed)
			}
			if accepted.rightsOf(name).writesLess(earlier.rightsOf(name)) && !slices.Contains(next.Kept, name) {
				t.Fatalf("next().Kept = %q, want it to have %s", next.Kept, name)
			}
		}
	}
}

func rightsWith(policies ...policy) rights {
	r := rights{user: "app", layers: make([][]statement, 1)}
	for _, p := range policies {
		r.layers[0] = append(r.layers[0], p.statements()...)
	}
	return r
}

func TestWritesLess(t *testing.T) {
	earlier := allow("s3:PutObject", "photos/in/*")
	for i, c := range []struct {
		now  []policy
		want bool
	}{
		{[]policy{allow("s3:*", "*")}, false},
		{[]policy{earlier, rule("Deny", "s3:GetObject", "*", "")}, false},
		{[]policy{allow("s3:Get*", "*")}, true},
		{[]policy{allow("s3:*", "photos/in/x*")}, true},
		{[]policy{earlier, rule("Deny", "s3:Put*", "*", "")}, true},
		{[]policy{rule("Allow", "s3:*", "*", `,"Condition":{"Bool":{"aws:SecureTransport":[true]}}`)}, true},
	} {
		if got := rightsWith(c.now...).writesLess(rightsWith(earlier)); got != c.want {
			t.Errorf("case %d: writesLess() = %v, want %v", i, got, c.want)
		}
	}
}

func TestReach(t *testing.T) {
	for p, want := range map[policy][]string{
		allow("s3:*", "photos/*"):                                 {"photos"},
		allow("s3:*", "p*s/x"):                                    {"photos", "payroll"},
		allow("s3:*", "${aws:username}/*"):                        {"app"},
		allow("s3:ListAllMyBuckets", "*"):                         nil,
		rule("Deny", "s3:*", "*", ""):                             nil,
		`{"Statement":[{"Effect":"Allow","Action":["admin:*"]}]}`: {"photos", "payroll", "app"},
	} {
		got := slices.DeleteFunc([]string{"photos", "payroll", "app"}, func(bucket string) bool {
			_, reaches := rightsWith(p).reach(bucket)
			return !reaches
		})
		if !slices.Equal(got, want) {
			t.Errorf("%s reaches %q, want %q", p, got, want)
		}
	}
}

func TestNothingIsCarriedAfterAnIncompleteSurvey(t *testing.T) {
	checkInstall(t, []installCase{
		{"source", func(s *scene) { s.src.failures["export-iam"] = errDenied }, "", "read the source's users", ""},
		{"no admin API", func(s *scene) { s.src.failures["export-iam"] = errors.ErrUnsupported }, "", "does not offer", ""},
		{"destination", func(s *scene) { s.dst.failures["export-iam"] = errDenied }, "", "read the destination's users", ""},
		{"root", func(s *scene) {
			s.src.addAccount("root")
			s.src.failures["accountinfo"] = errDenied
		}, "", "identify the source's root user", ""},
		{"policy of a key", func(s *scene) {
			s.src.addAccount("app")
			s.src.omits = "sessionPolicy"
		}, "", "the export lacks", ""},
		{"expiry dates", func(s *scene) {
			s.src.addAccount("app")
			s.src.omits, s.src.failures["list-service-accounts"] = "expiration", errDenied
		}, "", "read the expiry dates", ""},
		{"not requested", func(s *scene) { s.Spec.Users, s.Destination = false, nil }, "", "", "app (write)"},
		{"a plan tries no keys", func(s *scene) { s.Plan, s.dst.failures["export-iam"] = true, errors.ErrUnsupported }, "", "", "app (write)"},
	})
}

func TestSurveyAction(t *testing.T) {
	for name, c := range map[string]struct {
		facts surveyFacts
		want  surveyAction
	}{
		"all is known":           {surveyFacts{requested: true}, chooseKeys},
		"a plan":                 {surveyFacts{requested: true, plan: true}, chooseKeys},
		"not requested":          {surveyFacts{}, onlyListKeys},
		"not requested, old":     {surveyFacts{exportIncomplete: true}, onlyListKeys},
		"another kind of server": {surveyFacts{requested: true, lacksAdminAPI: true, destinationUnread: true}, onlyTryKeys},
		"a plan for that server": {surveyFacts{requested: true, lacksAdminAPI: true, plan: true}, onlyListKeys},
		"an unread destination":  {surveyFacts{requested: true, destinationUnread: true}, failOnDestination},
		"an incomplete export":   {surveyFacts{requested: true, exportIncomplete: true}, failOnExport},
		"unknown expiry dates":   {surveyFacts{requested: true, datesUnread: true}, failOnDates},
	} {
		if got := c.facts.action(); got != c.want {
			t.Errorf("%s: action() = %d, want %d", name, got, c.want)
		}
	}
}

func TestVerifiedKeys(t *testing.T) {
	for name, c := range map[string]struct{ recorded, found, outliving, want int }{
		"all verified":             {3, 3, 0, 3},
		"removed since the switch": {3, 1, 0, 3},
		"one outlives":             {3, 3, 1, 2},
		"added since the switch":   {3, 9, 1, 3},
		"a restored key outlives":  {0, 0, 1, 0},
	} {
		if got := verifiedKeys(c.recorded, c.found, c.outliving); got != c.want {
			t.Errorf("%s: verifiedKeys() = %d, want %d", name, got, c.want)
		}
	}
}

func TestAfterTheSwitchDifferencesAreOnlyListed(t *testing.T) {
	for _, c := range []struct {
		name         string
		change       func(*scene)
		left, expiry string
	}{
		{name: "no change", change: func(*scene) {}},
		{name: "a new user", change: func(s *scene) { s.src.addUser("new") }, left: "missing since the switch: new"},
		{name: "a changed key", change: func(s *scene) { s.dst.edit("app", disable) }, left: "differing since the switch: key app"},
		{name: "unknown expiry dates", change: func(s *scene) {
			s.src.addAccount("app")
			s.src.omits, s.src.failures["list-service-accounts"] = "expiration", errDenied
		}, expiry: "read the expiry dates"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newScene(t)
			s.install()
			s.Switched = true
			c.change(s)
			s.survey()
			if s.Stored.Keys != 1 {
				t.Errorf("Keys = %d, want 1 as installed", s.Stored.Keys)
			}
			checkPart(t, "Left", s.Stored.Left, c.left)
			checkPart(t, "Expiry", s.Stored.Expiry, c.expiry)
			checkPart(t, "Missing", s.Stored.Missing, "")
			checkPart(t, "Problem", s.Stored.Problem, "")
		})
	}
}

func TestUnreadUsersAreNoProblemUnlessRequested(t *testing.T) {
	for _, path := range []string{"export-iam", "accountinfo"} {
		s := newScene(t)
		s.src.addAccount("root")
		s.Spec.Users, s.src.failures[path] = false, errDenied
		s.survey()
		checkPart(t, "Problem after a denied "+path, s.Stored.Problem, "")
	}
}

func TestList(t *testing.T) {
	for _, c := range []struct {
		names []string
		want  string
	}{
		{[]string{"b", "a"}, "a, b"},
		{[]string{"a\x1b", "<b>"}, "?b?, a?"},
		{[]string{"first", "second", "third"}, "first, and 2 more"},
	} {
		if got := list(c.names, 10); got != c.want {
			t.Errorf("list(%q, 10) = %q, want %q", c.names, got, c.want)
		}
	}
}
