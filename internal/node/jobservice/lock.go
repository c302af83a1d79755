package jobservice

import (
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
)

// lockForbidden is the reason why a job may not set a compliance lock.
const lockForbidden = "this cluster does not allow compliance locks; an admin can allow them with " +
	"brigade ctl set allow_compliance_lock=on"

// forbidsLock reports whether a job would set a compliance lock although no admin has allowed that. An
// operator could otherwise use the nodes' credentials to make objects undeletable for a century.
func (svc *Service) forbidsLock(spec *fsm.Spec) bool {
	if spec.Type != fsm.TypeCopy || spec.ObjectLock.Mode != fsm.LockCompliance {
		return false
	}
	allowed := false
	if svc.Machine != nil {
		svc.Machine.Read(func(s *fsm.State) { allowed = s.Setting(settings.AllowComplianceLock) == "on" })
	}
	return !allowed
}
