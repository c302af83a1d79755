package users

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// An access key of the source's root user becomes one of the destination's root user, so only its own
// policy limits it there. This file finds both root users, and decides which of those keys are carried.

const (
	// siteReplicator is a key of root that MinIO creates for itself.
	siteReplicator = "site-replicator-0"
	// maxRootCandidates is the number of names that findRoot tests.
	maxRootCandidates = 20

	leaveRootKeys = "migration.users_root_keys=" + fsm.RootKeysLeave
	carryRootKeys = "migration.users_root_keys=" + fsm.RootKeysCarry
)

// rootUser is the root user of a server.
type rootUser struct {
	name string // "" if it is unknown
	own  bool   // the job signs in as this user, or with one of its keys
}

// mayBeRoot reports whether a name is neither that of a user nor that of an LDAP or OpenID identity.
func (d *directory) mayBeRoot(name string) bool {
	if name == "" || d.has(name) {
		return false
	}
	isLDAP := strings.Contains(name, "=")
	return !isLDAP && !d.federated[name]
}

// rootCandidates returns the owners of service accounts that may be the root user.
func (d *directory) rootCandidates() (names []string) {
	for _, k := range d.Keys {
		if d.mayBeRoot(k.Parent) {
			names = append(names, k.Parent)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// findRoot identifies the root user, which the export d omits. It is the job's own account, or the
// candidate that the server knows as an access key. Any other candidate is a removed user or an earlier
// root user, whose keys have no rights.
func (s Server) findRoot(ctx context.Context, d *directory, candidates []string) (rootUser, error) {
	own, err := s.account(ctx, store.Credentials{})
	if err != nil {
		return rootUser{}, err
	}
	if d.mayBeRoot(own.AccountName) {
		return rootUser{name: own.AccountName, own: true}, nil
	}
	for _, name := range candidates[:min(len(candidates), maxRootCandidates)] {
		_, err := s.account(ctx, store.Credentials{AccessKey: name, SecretKey: rand.Text()})
		switch {
		case store.CodeOf(err) == "SignatureDoesNotMatch" && d.mayBeRoot(name):
			return rootUser{name: name}, nil
		case store.StatusOf(err) != http.StatusForbidden:
			return rootUser{}, err
		}
	}
	return rootUser{}, nil
}

// markRootKeys sets OfRoot in the source's keys.
func (c *comparison) markRootKeys(ctx context.Context) error {
	candidates := c.source.rootCandidates()
	if candidates == nil {
		return nil
	}
	root, err := c.Source.findRoot(ctx, c.source, candidates)
	if root.name == "" {
		return err
	}
	for name, k := range c.source.Keys {
		if k.Parent == root.name && name != siteReplicator {
			k.OfRoot = true
			c.source.Keys[name], c.sourceRoot = k, root.name
		}
	}
	return nil
}

// surroundings is what a key of root would find at the destination.
type surroundings struct {
	root         rootUser
	migrated     []fsm.BucketPair
	otherBuckets []store.Bucket // the buckets outside the migration
	otherKeys    bool           // the destination has users or keys that the source lacks
}

// surveyForRootKeys sets c.around if the source has keys of root.
func (c *comparison) surveyForRootKeys(ctx context.Context) (err error) {
	if c.sourceRoot == "" || c.excludes(c.sourceRoot) {
		return nil
	}
	c.around.migrated = c.Buckets
	for name := range c.there.Keys {
		c.around.otherKeys = c.around.otherKeys || !c.source.has(name)
	}
	c.around.root, err = c.Destination.findRoot(ctx, c.there, append(c.there.rootCandidates(), c.sourceRoot))
	if err == nil {
		c.around.otherBuckets, err = c.otherBuckets(ctx)
	}
	return err
}

// gain describes what a key of the source's root could reach only at the destination, or returns "".
func (s *surroundings) gain(k key) string {
	r := rootRights(k.Inline)
	var gains []string
	if reached := r.reachedAmong(s.otherBuckets); reached != nil {
		gains = append(gains, "bucket "+someOf(reached))
	}
	for _, p := range s.migrated {
		if r.changesWithName(p) {
			gains = append(gains, "other access when "+p.Source+" becomes "+p.Destination)
			break
		}
	}
	if s.otherKeys && mayAdminister(k.Inline) {
		gains = append(gains, "control of the destination's own users")
	}
	if k.Parent != s.root.name && dependsOnOwner(k.Inline) {
		gains = append(gains, "what its policy allows under the new root user's name")
	}
	return strings.Join(gains, "; ")
}

// mayAdminister reports whether a key of root with the given policy may have rights beyond the S3 API.
func mayAdminister(inline policy) bool {
	beyondS3 := func(action string) bool { return !strings.HasPrefix(action, "s3:") }
	return inline == "" || slices.ContainsFunc(inline.statements(), func(s statement) bool {
		return s.Effect == "Allow" && (s.NotAction != nil || slices.ContainsFunc(s.Action, beyondS3))
	})
}

// dependsOnOwner reports whether a policy uses aws:username or aws:userid.
func dependsOnOwner(inline policy) bool { return strings.Contains(string(inline), "aws:user") }

// chooseRootKeys gives the keys of root in want their new owner, and removes those that are not carried.
func (c *comparison) chooseRootKeys() {
	var undecided, ownerless []string
	for name, k := range c.want.Keys {
		if !k.OfRoot {
			continue
		}
		gain, described := c.around.gain(k), c.want.describe(name)
		k.Parent = cmp.Or(c.around.root.name, k.Parent)
		delete(c.want.Keys, name)
		// No application depends on a disabled key, so it needs no decision.
		leave := c.Spec.UsersRootKeys == fsm.RootKeysLeave || c.Switched || k.Disabled
		switch {
		case c.wasRecreated(name, k):
		case c.there.has(name): // findClashes compares it.
			c.want.Keys[name] = k
		case c.around.root.name == "" && leave:
			c.left = append(c.left, described+": the destination's root user is unknown")
		case c.around.root.name == "":
			ownerless = append(ownerless, name)
		case gain == "" || c.Spec.UsersRootKeys == fsm.RootKeysCarry:
			c.want.Keys[name] = k
		case leave:
			c.left = append(c.left, described+": it would gain "+gain)
		default:
			undecided = append(undecided, name+" ("+gain+")")
		}
	}
	c.refuse(ownerless, "access keys of root cannot be carried, because the destination's root user is unknown: %s; "+
		"leave them behind with "+leaveRootKeys+", or create any access key as root at the destination", leaveRootKeys)
	if undecided != nil {
		c.found.RootKeys = list(undecided, maxList/2)
		c.found.Advice = append(c.found.Advice, carryRootKeys)
		c.problems = append(c.problems, fmt.Sprintf("access keys of root would gain access at the destination: %s; "+
			"accept that with %s, or leave them behind with %s", c.found.RootKeys, carryRootKeys, leaveRootKeys))
	}
}

// wasRecreated reports whether an admin has given a key of root another owner or other limits at the
// destination, which is a way to keep it from gaining access.
func (c *comparison) wasRecreated(name string, k key) bool {
	other := c.there.Keys[name]
	if !k.signsInLike(other) {
		return false
	}
	return !k.equals(other) && !contains(c.Stored.Created, "key", name)
}
