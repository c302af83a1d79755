package importer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

// Each local job has a state of its own, so the jobs cannot share a record of their destination there.
// They share its deletion baseline through a file in the state directory instead. The file exists only
// while deletions are pending.

// sharedBaseline is the content of that file. See fsm.DeleteLimits.
type sharedBaseline struct {
	Brought int64    `json:"brought"`
	Filter  string   `json:"filter"`
	Job     string   `json:"job"` // the job that saved the file
	Ends    fsm.Ends `json:"ends"`
}

func (p jobPaths) destinations() string {
	return filepath.Join(filepath.Dir(filepath.Dir(p.dir)), "destinations")
}

// baselineFile returns the job's ends and the path of their file, or "" if the job has none.
func (im *Importer) baselineFile() (path string, ends *fsm.Ends) {
	spec, err := job.EncodeSpec(im.want)
	if err != nil || im.want.Buckets.All {
		return "", nil
	}
	if ends = job.LocateStored(&fsm.Job{ID: im.want.ID, Spec: spec}); ends == nil {
		return "", nil
	}
	from, to := &ends.Source, &ends.Destination
	name := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", from.Server, from.Path, to.Server, to.Path))
	return filepath.Join(im.paths.destinations(), fmt.Sprintf("%x.json", name[:8])), ends
}

func readBaseline(path string) (shared sharedBaseline, err error) {
	data, err := os.ReadFile(path)
	if err := cmp.Or(err, json.Unmarshal(data, &shared)); err != nil {
		return shared, fmt.Errorf("read the destination's deletion baseline from %s: %w", path, err)
	}
	return shared, nil
}

// Destinations holds the records that the local jobs of one state directory share.
type Destinations struct {
	dir      string
	stateDir string // the value of --state-dir
}

// OpenDestinations returns the records in a state directory, or in the user's if stateDir is "".
func OpenDestinations(env *job.Env, stateDir string) (*Destinations, error) {
	paths, err := pathsOf(env, stateDir, "any")
	return &Destinations{paths.destinations(), stateDir}, err
}

// Destinations returns all records.
func (d *Destinations) Destinations(context.Context) (*client.DestinationList, error) {
	list := &client.DestinationList{Destinations: []client.Destination{}}
	entries, err := os.ReadDir(d.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		id, ok := strings.CutSuffix(e.Name(), ".json")
		if !ok {
			continue
		}
		shared, err := readBaseline(filepath.Join(d.dir, e.Name()))
		if err != nil {
			return nil, err
		}
		list.Destinations = append(list.Destinations, client.Destination{
			ID: id, Location: jobstatus.Location(&shared.Ends.Destination),
			Writers: []client.Writer{{Job: shared.Job, Source: jobstatus.Location(&shared.Ends.Source), Uncounted: shared.Brought}},
		})
	}
	return list, nil
}

// ReleaseDestination removes a record. The jobs that already use its baseline keep it.
func (d *Destinations) ReleaseDestination(_ context.Context, id string) error {
	if _, err := hex.DecodeString(id); err == nil {
		if err := os.Remove(filepath.Join(d.dir, id+".json")); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return fmt.Errorf("no local destination has the ID %q; %s lists them", id, job.LocalCommand("destinations", d.stateDir))
}

// withSharedBaseline returns the limits for a new job, which takes over what other jobs with the same
// source and destination have left pending.
func (im *Importer) withSharedBaseline(limits fsm.DeleteLimits) (fsm.DeleteLimits, error) {
	path, _ := im.baselineFile()
	shared, err := readBaseline(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return limits, err
	}
	if shared.Brought > limits.Brought {
		limits.Brought, limits.PendingFilter = shared.Brought, shared.Filter
	}
	return limits, nil
}

// shareBaseline publishes the baseline of the stored job, or withdraws it once nothing is pending.
func (im *Importer) shareBaseline() {
	j := im.engine.job(im.want.ID)
	if j == nil || j.Pass == 0 || !im.began {
		return
	}
	brought, filter := j.PendingBaseline()
	settled := brought == 0 && j.Limits.Delete.Apply && j.Verdict().Proven()
	if brought == 0 && !settled {
		return
	}
	var err error
	switch path, ends := im.baselineFile(); {
	case path == "":
	case settled:
		if err = os.Remove(path); errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	default:
		data, _ := json.Marshal(sharedBaseline{brought, filter, j.ID, *ends}) // always encodes
		if err = os.MkdirAll(filepath.Dir(path), 0o700); err == nil {
			err = cluster.WriteFile(path, data)
		}
	}
	if err != nil {
		im.env.Warnf("cannot save the destination's deletion baseline for other jobs: %v", err)
	}
}
