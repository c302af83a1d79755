package jobservice

import (
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
)

// defaultID returns the ID for a job that has none. If the same command line has created a job under
// another ID, because its preset had fewer defaults then, it returns that ID.
func (svc *Service) defaultID(j *conf.Job, sides job.Sides) string {
	id, earlier := derivedID(*j, sides), job.EarlierSides(j, sides)
	if len(earlier) == 0 || svc.hasPresetJob(id) {
		return id
	}
	for _, s := range earlier {
		if old := derivedID(*j, s); svc.hasPresetJob(old) {
			return old
		}
	}
	return id
}

func derivedID(j conf.Job, sides job.Sides) string {
	job.SetDefaultID(&j, sides)
	return "job-" + strings.TrimPrefix(j.ID, "import-")
}

// hasPresetJob reports whether a job with this ID exists, and may have been created with a preset.
func (svc *Service) hasPresetJob(id string) bool {
	var known *fsm.Job
	svc.Machine.Read(func(s *fsm.State) { known = s.Job(id) })
	if known == nil {
		return false
	}
	spec, err := job.DecodeSpec(known)
	return err == nil && job.MayHavePreset(&spec)
}
