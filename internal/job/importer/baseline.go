package importer

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
)

// Each local job has a state of its own, so the jobs cannot share a record of their destination there.
// They share its deletion baseline through a file in the state directory instead. The file exists only
// while deletions are pending.

// sharedBaseline is the content of that file. See fsm.DeleteLimits.
type sharedBaseline struct {
	Brought int64  `json:"brought"`
	Filter  string `json:"filter"`
}

// baselinePath returns the file for the job's source and destination, or "" if the job has none.
func (im *Importer) baselinePath() string {
	spec, err := json.Marshal(im.want)
	if err != nil || im.want.Buckets.All {
		return ""
	}
	ends := job.LocateStored(&fsm.Job{ID: im.want.ID, Spec: spec})
	if ends == nil {
		return ""
	}
	from, to := &ends.Source, &ends.Destination
	name := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", from.Server, from.Path, to.Server, to.Path))
	return filepath.Join(filepath.Dir(filepath.Dir(im.paths.dir)), "destinations", fmt.Sprintf("%x.json", name[:16]))
}

// withSharedBaseline returns the limits for a new job, which takes over what other jobs with the same
// source and destination have left pending.
func (im *Importer) withSharedBaseline(limits fsm.DeleteLimits) (fsm.DeleteLimits, error) {
	data, err := os.ReadFile(im.baselinePath())
	if errors.Is(err, fs.ErrNotExist) {
		return limits, nil
	}
	var shared sharedBaseline
	if err := cmp.Or(err, json.Unmarshal(data, &shared)); err != nil {
		return limits, fmt.Errorf("read the destination's deletion baseline from %s: %w", im.baselinePath(), err)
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
	switch path := im.baselinePath(); {
	case path == "":
	case settled:
		if err = os.Remove(path); errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	default:
		data, _ := json.Marshal(sharedBaseline{brought, filter}) // always encodes
		if err = os.MkdirAll(filepath.Dir(path), 0o700); err == nil {
			err = cluster.WriteFile(path, data)
		}
	}
	if err != nil {
		im.env.Warnf("cannot save the destination's deletion baseline for other jobs: %v", err)
	}
}
