package main

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/released"
)

// goingBack records a local migration of a server that has been switched, and one that goes back and
// has had one pass. Only their records show these facts about the bucket photos:
//
//   - The old server already lacked the first version of "erased" at the switch.
//   - The new bucket's tags are a copy of the old one's, which may therefore be replaced.
func goingBack(s *set) error {
	var old, next *account.Client
	for name, to := range map[string]**account.Client{"old": &old, "new": &next} {
		server, err := s.store.StartServer(s.dir, name)
		if err != nil {
			return err
		}
		defer server.Stop()
		*to = account.New(server)
	}
	keys := driver.Credentials(released.ServerAccessKey, released.ServerSecretKey, "SRC", "DST")
	s.program.Env = append(s.program.Env, keys...)
	ctx := context.Background()
	put := func(c *account.Client, key, content string) error {
		_, err := c.Put(ctx, "photos", key, account.Object{Data: []byte(content)})
		return err
	}
	migrate := func(from, to string, flags ...string) error {
		args := []string{"migrate", released.ServerURL(from), released.ServerURL(to), "--yes"}
		return s.local(append(args, flags...)...)
	}
	if err := old.CreateBucket(ctx, "photos", account.Enabled); err != nil {
		return err
	}
	secret, err := old.Put(ctx, "photos", "erased", account.Object{Data: []byte("secret")})
	return errors.Join(err,
		put(old, "erased", "public"), put(old, "edited", "first"), old.SetSetting(ctx, "photos", account.Tags, 1),
		migrate("old", "new"),
		old.Delete(ctx, "photos", "erased", secret),
		migrate("old", "new", "--final", "-o", "forward.html"),
		put(next, "edited", "second"),
		migrate("new", "old"),
		s.addLocalStates(),
	)
}
