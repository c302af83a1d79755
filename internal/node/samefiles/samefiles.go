// Package samefiles finds out whether two nodes see the same files at a path, for file systems whose
// type does not show that. See "Evidence for other file systems" in scheduler/DESIGN.md.
//
// All evidence comes from asking a node to stat some files or directories. The node that is known to
// have the job's directory chooses them: a sample of a source, or a probe that it has written to a
// destination. Nothing is ever written to a source, or to the directory of the other node.
package samefiles

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"path"
	"time"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// The peer calls.
const (
	comparePath = "/paths/compare"
	statPath    = "/paths/stat"
	dirsPath    = "/paths/dirs"
)

// findTimeout limits how long a task waits for the node that listed a file, and findDirsTimeout how long a scan
// waits for a batch of directories.
const findTimeout, findDirsTimeout = 15 * time.Second, time.Minute

// Open opens a directory with the restrictions that apply to jobs.
type Open func(context.Context, store.Location, store.Role) (store.Destination, error)

// Service compares the files of this node with those of others.
type Service struct {
	open Open
	call func(ctx context.Context, node, path string, request, response any) error
}

// New returns a Service, and serves the calls of other nodes.
func New(c *peers.Cluster, open Open) *Service {
	s := &Service{open: open, call: c.Call}
	peers.Serve(c, comparePath, s.compareHere)
	peers.Serve(c, statPath, s.statHere)
	peers.Serve(c, dirsPath, s.dirsHere)
	return s
}

// Directory is a job's path, with the mount that it must lead to.
type Directory struct {
	URL   string         `json:"url"`
	Mount mount.Identity `json:"mount"`
}

// Request describes a comparison.
type Request struct {
	Directory
	Other string `json:"other"` // ID of the node whose files are in question
	// ProbeNonce is the job's nonce in hexadecimal if a probe is to be written, and otherwise "".
	ProbeNonce string `json:"probe_nonce,omitempty"`
}

// Compare returns no error if there is evidence that req.Other sees the same files as the node known.
func (s *Service) Compare(ctx context.Context, known string, req Request) (found place.Findings, err error) {
	err = plainError(s.call(ctx, known, comparePath, req, &found))
	return found, err
}

// plainError returns the error of a call without the details of the call, which mean nothing to users.
func plainError(err error) error {
	if response, responded := errors.AsType[*rpc.Error](err); responded {
		return errors.New(response.Message)
	}
	if transport, failed := errors.AsType[*url.Error](err); failed {
		return fmt.Errorf("no response from the other node: %w", transport.Err)
	}
	return err
}

func (s *Service) compareHere(ctx context.Context, req Request) (found place.Findings, err error) {
	at, err := store.Parse(req.URL)
	if err != nil {
		return found, err
	}
	// Keys are then plain file names, whatever the job's options are.
	at.Options = map[string][]string{"links": {"keep"}}
	if req.ProbeNonce != "" {
		return found, s.compareByProbe(ctx, at, req)
	}
	dir, _, err := s.openMount(ctx, at, store.RoleSource, &req.Mount)
	if err != nil {
		return found, err
	}
	defer closeDir(dir)
	keys, states := sample(ctx, dir)
	theirs := Directory{at.String(), req.Mount}
	if err := s.compareBySample(ctx, dir, req.Other, theirs, keys, states); err != nil {
		return found, err
	}
	found.DirTimes = s.showsDirTimes(ctx, dir, req.Other, theirs, keys)
	return found, nil
}

// compareBySample compares some files of a directory. It disregards those that change in the meantime.
func (s *Service) compareBySample(
	ctx context.Context, dir store.Source, other string, at Directory, keys []string, before []fileState,
) error {
	if len(keys) == 0 {
		return errors.New("there are no files to compare")
	}
	theirs, err := s.statOn(ctx, other, at, keys)
	if err != nil {
		return err
	}
	matches := 0
	for i, key := range keys {
		if theirs[i] == before[i] {
			matches++
			continue
		}
		after, err := stat(ctx, dir, key)
		switch {
		case err != nil:
			return err
		case after != before[i]:
		case !theirs[i].Exists:
			return fmt.Errorf("its mount lacks %.200q", key)
		default:
			return fmt.Errorf("its mount has another size or time for %.200q", key)
		}
	}
	if matches == 0 {
		return errors.New("all files changed while they were being compared")
	}
	return nil
}

// compareByProbe writes a small file with a random name, has the other node stat it, and removes it.
// If the destination does not exist yet, the file goes to the directory in which the job will create it.
func (s *Service) compareByProbe(ctx context.Context, at store.Location, req Request) (err error) {
	dir, id, err := s.openMount(ctx, at, store.RoleDestination, &req.Mount)
	if err == nil && id.Missing > 0 {
		closeDir(dir)
		for range id.Missing {
			at.Path = path.Dir(path.Clean(at.Path))
		}
		dir, _, err = s.openMount(ctx, at, store.RoleDestination, &req.Mount)
	}
	if err != nil {
		return err
	}
	defer closeDir(dir)
	// The name is that of a temporary file, which every job ignores. It is new each time, because clients
	// cache failed lookups.
	key := fmt.Sprintf("%s0.%d%s", store.ProbePrefix(req.ProbeNonce, ""), rand.Uint64(), store.TempSuffix)
	// rclone uploads an empty file only after it has been closed, and would then keep it under its first name.
	if _, err := dir.Put(ctx, key, store.Body{Bytes: []byte{'\n'}, Size: 1}, store.PutOptions{}); err != nil {
		return fmt.Errorf("write a probe: %w", err)
	}
	defer func() { err = errors.Join(err, dir.Delete(context.WithoutCancel(ctx), key)) }()
	theirs, err := s.statOn(ctx, req.Other, Directory{at.String(), req.Mount}, []string{key})
	if err == nil && !theirs[0].Exists {
		err = errors.New("its mount does not show a new file; if the store is the same, shorten the mount's directory cache")
	}
	return err
}

// openMount opens a directory, unless the path now leads to another mount. The files would then seem to
// be missing.
func (s *Service) openMount(
	ctx context.Context, at store.Location, role store.Role, want *mount.Identity,
) (store.Destination, mount.Identity, error) {
	dir, err := s.open(ctx, at, role)
	if err != nil {
		return nil, mount.Identity{}, err
	}
	id, err := dir.(store.Identifier).Identity(ctx)
	if err == nil && !id.MatchesMount(want) {
		err = fmt.Errorf("the path leads to %s instead of %s", &id, want)
	}
	if err != nil {
		return nil, id, errors.Join(err, dir.Close())
	}
	return dir, id, nil
}

// ListingNode returns the node whose directory is the source of a job.
func (s *Service) ListingNode(node string, source Directory) transfer.ListingNode {
	return listingNode{s, node, source}
}

type listingNode struct {
	service *Service
	node    string
	source  Directory
}

// Find implements transfer.ListingNode.
func (n listingNode) Find(ctx context.Context, key string) (*store.Object, error) {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	found, err := n.service.statOn(ctx, n.node, n.source, []string{key})
	if err != nil || !found[0].Exists {
		return nil, err
	}
	return found[0].object(key), nil
}
