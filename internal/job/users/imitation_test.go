package users

import (
	"context"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestImitationIsTreatedAsAnyOtherServer(t *testing.T) {
	for name, prepare := range map[string]func(*scene){
		"a missing key": func(*scene) {},
		"a key with other rights": func(s *scene) {
			s.dst.Keys["app"] = key{secret: s.src.Keys["app"].secret}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			s.dst.imitation = true
			s.TrySource = func(context.Context, store.KeyTrial) store.KeyResult { return store.KeyAllowed }
			s.TryDestination = func(context.Context, store.KeyTrial) store.KeyResult { return store.KeyRejected }
			prepare(s)
			s.install()
			if u := s.Stored; !u.Unsupported || !u.Installed {
				t.Errorf("Install() stored %+v, want Unsupported and Installed", u)
			}
			checkPart(t, "NoAccess", s.Stored.NoAccess, "app")
			if slices.Contains(s.dst.requests, "import-iam") {
				t.Errorf("the destination got the requests %q, want no import", s.dst.requests)
			}
		})
	}
}

func TestRecognizingMinIOTakesNoFurtherRequest(t *testing.T) {
	s := newScene(t)
	s.survey()
	if got, want := s.dst.requests, []string{"export-iam", "accountinfo", "import-iam"}; !slices.Equal(got, want) {
		t.Errorf("Survey() sent %q to the destination, want %q", got, want)
	}
}
