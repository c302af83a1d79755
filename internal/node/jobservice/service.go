// Package jobservice handles the specs of a node's jobs. It validates and seals the job files that
// the API receives, edits and previews them, and opens their stores for the worker. On the leader
// it also removes expired jobs.
package jobservice

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/node/rates"
	"github.com/bucketbrigade/brigade/internal/node/remoteservice"
	"github.com/bucketbrigade/brigade/internal/node/samefiles"
	"github.com/bucketbrigade/brigade/internal/replica"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Service implements the parts of api.Jobs that deal with a job's spec, and opens jobs for the worker.
type Service struct {
	Env         *job.Env
	Sealer      *keyring.Sealer
	Machine     *fsm.Machine
	Replica     *replica.Replica
	Spool       transfer.Spool
	Concurrency int            // requests in flight per store
	Self        placement.Node // this node, for matching against placement rules
	Paths       []string       // the directories that Env confines jobs to, where browsing starts
	Members     peers.Members
	Names       *peers.Names           // may be nil
	Rates       *rates.History         // may be nil
	Remotes     *remoteservice.Service // may be nil
	PlanText    PlanFormatter          // may be nil

	cluster *peers.Cluster     // nil on a standalone node
	files   *samefiles.Service // nil on a standalone node
}

// Connect lets the service call other nodes, and serves their calls.
func (svc *Service) Connect(c *peers.Cluster) {
	svc.cluster, svc.files = c, samefiles.New(c, svc.Env.OpenPath)
	peers.Serve(c, identifyPath, svc.identifyHere)
	peers.Serve(c, abortPath, svc.abortForPeer)
	peers.Serve(c, surroundingsPath, svc.surroundingsForPeer)
}

// Submission validates a job file and returns the command that submits it, with its credentials
// sealed.
func (svc *Service) Submission(ctx context.Context, text, nonce []byte) (fsm.SubmitJob, error) {
	j, sides, err := svc.parse(ctx, text, nil)
	if err == nil {
		admin := api.IsAdmin(ctx)
		err = cmp.Or(rejectMasks(j, sides), checkMayConfigure(admin, j), checkMayCarryUsers(admin, j))
	}
	if err != nil {
		return fsm.SubmitJob{}, api.InvalidJob(err)
	}
	spec := svc.specOf(j, sides)
	job.SealCredentials(svc.Sealer, nonce, sides, &spec)
	svc.sealURLs(spec.ID, nonce, sides.Source, &spec, &fsm.Spec{})
	encoded, err := job.EncodeSpec(spec)
	if err != nil {
		return fsm.SubmitJob{}, err
	}
	cmd := fsm.SubmitJob{ID: spec.ID, Nonce: nonce, Kind: spec.Type, Spec: encoded, Limits: job.LimitsOf(spec), Priority: spec.Priority}
	err = svc.setOrigin(ctx, &cmd, &spec)
	return cmd, err
}

// parse parses and validates a submitted job file. For an edit, before is the stored spec, which
// supplies the masked parts of list URLs. It is nil for a new job.
func (svc *Service) parse(ctx context.Context, text []byte, before *fsm.Spec) (*conf.Job, job.Sides, error) {
	j, err := conf.ParseEdited("job", text, job.StoredPatterns(before))
	if err == nil {
		err = restoreListURLs(j, before)
	}
	if err == nil && before != nil {
		job.DropReplacedList(j, job.ListReference(before.List), before.Source.URL, before.Filter.KeysFrom)
	}
	if err != nil {
		return nil, job.Sides{}, err
	}
	if err := j.Validate(); err != nil {
		return nil, job.Sides{}, err
	}
	if j.Move.Enabled && svc.forbidsMove("") != "" {
		return nil, job.Sides{}, j.Fail("move.enabled", "is set, but "+moveForbidden, "")
	}
	if svc.forbidsLock(&j.Spec) {
		return nil, job.Sides{}, j.Fail("object_lock.mode", lockForbidden, "")
	}
	env := svc.envWithRemotes(ctx)
	for key, url := range map[string]string{"source.url": j.Source.URL, "destination.url": j.Destination.URL} {
		if err := checkLocated(env, j, key, url); err != nil {
			return nil, job.Sides{}, err
		}
	}
	if !svc.eligible(j.Placement) || hasLostRemote(before) {
		ctx = job.WithoutStores(ctx)
	}
	sides, err := env.ResolveSubmittedSides(ctx, j, literalCredentials, urlsOf(before)...)
	if err != nil {
		return nil, job.Sides{}, err
	}
	if err := svc.Env.CheckSupported(ctx, j, sides); err != nil {
		return nil, job.Sides{}, err
	}
	if err := svc.rejectOppositeMove(j, sides, before); err != nil {
		return nil, job.Sides{}, err
	}
	list, err := job.ListOf(j, sides)
	if err != nil {
		return nil, job.Sides{}, err
	}
	if list != nil && list.Local() && j.List == "" {
		return nil, job.Sides{}, j.Fail(list.Key, "is a local file that was not uploaded to this node", "a URL such as file:///shared/list.txt, or a file uploaded by ctl add")
	}
	if err := svc.rejectURLsAsKeys(j, list); err != nil {
		return nil, job.Sides{}, err
	}
	if j.ID == "" {
		j.ID = svc.defaultID(j, sides)
	}
	return j, sides, nil
}

// urlsOf returns the source and destination of a spec, which may be nil.
func urlsOf(spec *fsm.Spec) []string {
	switch {
	case spec == nil:
		return nil
	case spec.Destination == nil:
		return []string{job.StoredLocation(&spec.Source)}
	}
	return []string{job.StoredLocation(&spec.Source), job.StoredLocation(spec.Destination)}
}

// rejectURLsAsKeys rejects a key list that another job uploaded as a URL list. The URLs may be
// signed, and keys are displayed without redaction.
func (svc *Service) rejectURLsAsKeys(j *conf.Job, list *job.KeyList) error {
	name := job.UploadedList(j.List)
	isUploadedKeyList := list != nil && !list.URLs && name != nil
	if !isUploadedKeyList || svc.Machine == nil {
		return nil
	}
	var jobs []*fsm.Job
	svc.Machine.Read(func(s *fsm.State) { jobs = s.Jobs() })
	if urls, err := listsURLs(jobs, name); err != nil || !urls {
		return err
	}
	return j.Fail("list", "is a list of URLs", "a list of keys uploaded by ctl add")
}

// listsURLs reports whether any of the jobs uses the uploaded list as a URL list.
func listsURLs(jobs []*fsm.Job, name []byte) (bool, error) {
	// Search for the name as it is encoded in a spec, to avoid decoding thousands of specs.
	encoded := []byte(base64.StdEncoding.EncodeToString(name))
	for _, j := range jobs {
		if !bytes.Contains(j.Spec, encoded) {
			continue
		}
		spec, err := job.DecodeSpec(j)
		if err != nil {
			return false, err
		}
		if at, err := store.Parse(spec.Source.URL); err == nil && at.Scheme == store.ListScheme && bytes.Equal(spec.List, name) {
			return true, nil
		}
	}
	return false, nil
}

// Description returns a job's configuration with its secrets masked.
func (svc *Service) Description(j *fsm.Job) (any, error) {
	spec, err := job.DecodeSpec(j)
	if err != nil {
		return nil, err
	}
	for _, side := range []*fsm.Side{&spec.Source, spec.Destination} {
		if j.Parent == "" && lostRemote(side) { // The name would mean another store.
			side.Remote = ""
		}
	}
	shown := job.Describe(spec)
	shown.Source.URL, shown.Filter.KeysFrom = job.RedactedURL(shown.Source.URL), store.RedactURLs(shown.Filter.KeysFrom)
	return shown, nil
}

// rejectOppositeMove returns an error if j is a move that another job reverses. before is as in parse.
func (svc *Service) rejectOppositeMove(j *conf.Job, sides job.Sides, before *fsm.Spec) error {
	if !j.Move.Enabled {
		return nil
	}
	spec, err := json.Marshal(job.SpecOf(svc.Env.Stores, j, sides))
	if err != nil {
		return err
	}
	id := cmp.Or(before, &j.Spec).ID
	if why := svc.opposesMove(id, job.LocateStored(svc.Env.Stores, &fsm.Job{ID: id, Spec: spec})); why != "" {
		return j.Fail("move.enabled", "is set, but "+why, "")
	}
	return nil
}
