package process

import (
	"os"
	"strings"
	"sync"
)

// ServiceHint returns the remedy for a denied file operation if this process is the systemd service without the
// rights for file servers. Otherwise it returns "".
var ServiceHint = sync.OnceValue(func() string {
	groups, _ := os.ReadFile("/proc/self/cgroup") // Other systems have no such service.
	if os.Geteuid() == 0 || !strings.Contains(string(groups), "/brigade.service\n") {
		return ""
	}
	return "to migrate a file server, give the systemd service its drop-in /usr/share/brigade/file-server.conf"
})

// WithServiceHint returns a reason or a hint, which may be "", followed by the result of ServiceHint.
func WithServiceHint(text string) string {
	if text == "" || ServiceHint() == "" {
		return text + ServiceHint()
	}
	return text + "; " + ServiceHint()
}
