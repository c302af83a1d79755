package jobservice

import (
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
)

// moveForbidden is the reason why a job may not delete at its source.
const moveForbidden = "this cluster does not allow moving; an admin can allow it with brigade ctl set " +
	settings.AllowMove + "=on"

// allowsMove reports whether an admin has allowed jobs to delete at their sources. Three places ask:
// parse, for every request that creates or edits a job; Adopt, before every pass, whatever started it;
// and a running task, before each deletion.
func (svc *Service) allowsMove() (allowed bool) {
	if svc.Machine != nil {
		svc.Machine.Read(func(s *fsm.State) { allowed = s.Setting(settings.AllowMove) == "on" })
	}
	return allowed
}
