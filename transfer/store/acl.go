package store

import "context"

// ACLWriter is a store that can change the ACL of an existing object.
type ACLWriter interface {
	// SetAccess replaces the ACL of an object with a canned one, and leaves its content as it is. The
	// error matches errors.ErrUnsupported if the server cannot do that.
	SetAccess(ctx context.Context, key string, access Access) error
}

// LacksObjectACLs reports whether a store's server is known, from earlier responses, to have no ACLs for
// objects although its protocol has them.
func LacksObjectACLs(s Source) bool {
	l, ok := s.(interface{ LacksObjectACLs() bool })
	return ok && l.LacksObjectACLs()
}
