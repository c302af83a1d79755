package main

import (
	"context"
	"errors"
	"net/http"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/released"
)

// removals records a local migration with --users between two MinIO servers, after its switch. The old
// server has since removed the user app, so only the record of the switch shows that it ever had one.
func removals(s *set) error {
	from, err := s.store.StartMinIO(s.dir, "old")
	if err != nil {
		return err
	}
	defer from.Stop()
	to, err := s.store.StartMinIO(s.dir, "new")
	if err != nil {
		return err
	}
	defer to.Stop()
	ctx, old := context.Background(), account.New(from)
	if err := errors.Join(old.CreateBucket(ctx, "photos", account.Unversioned), addUser(from)); err != nil {
		return err
	}
	if _, err := old.Put(ctx, "photos", "a", account.Object{Data: []byte("a")}); err != nil {
		return err
	}
	keys := driver.Credentials(released.ServerAccessKey, released.ServerSecretKey, "SRC", "DST")
	s.program.Env = append(s.program.Env, keys...)
	return errors.Join(
		s.local("migrate", released.ServerURL("old"), released.ServerURL("new"), "--users", "--yes",
			"--final", "-o", "forward.html"),
		callAdmin(from, http.MethodDelete, "remove-user?accessKey=app", nil), s.addLocalStates())
}
