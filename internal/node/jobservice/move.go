package jobservice

import (
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
)

// moveForbidden is the reason why a job may not delete at its source.
const moveForbidden = "this cluster does not allow moving; an admin can allow it with brigade ctl set " +
	settings.AllowMove + "=on"

// forbidsMove returns moveForbidden, or "" if an admin has allowed jobs to delete at their sources. It
// is called for every request that creates or edits a job (parse), before every pass, whatever started
// it (Adopt), and with the key before each deletion.
func (svc *Service) forbidsMove(string) (reason string) {
	svc.Machine.Read(func(s *fsm.State) {
		if s.Setting(settings.AllowMove) != "on" {
			reason = moveForbidden
		}
	})
	return reason
}
