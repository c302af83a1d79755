package ossimport

import (
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
)

// Machine holds the settings from sys.properties that have an equivalent in Brigade.
type Machine struct {
	Threads    int64 // number of concurrent copies; 0 if not set
	Throughput int64 // per machine, in KB/s; 0 means no limit
	RecordMD5  bool
	Abort      bool // stop at the first error
	Notes      []conf.Note
}

// ReadMachine parses sys.properties.
func ReadMachine(name string, data []byte) (Machine, error) {
	r, err := conf.NewForeignReader(Tool, name, data, MachineKeys())
	if err != nil {
		return Machine{}, err
	}
	m := Machine{
		Threads:   r.Count("workerTaskThreadNum", 0),
		RecordMD5: r.Bool("workerRecordMd5", false),
		Abort:     r.Bool("workerAbortWhenUncatchedException", false),
	}
	if n := r.Count("workerMaxThroughput(KB/s)", 0); n < noLimit {
		m.Throughput = n
	}
	f, err := r.Done()
	if err != nil {
		return Machine{}, err
	}
	m.Notes = f.Notes
	return m, nil
}

// usualThreads is the value of workerTaskThreadNum in the template.
const usualThreads = 60

// jobNotes returns the notes about the settings that a job does not apply. It omits the SSH login,
// which every distributed installation has and which concerns no job.
func (m Machine) jobNotes() (notes []conf.Note) {
	const file = "sys.properties"
	for _, n := range m.Notes {
		if !isLoginKey(n.Key) {
			notes = append(notes, conf.Note{Text: n.In(file)})
		}
	}
	if m.Threads != 0 && m.Threads != usualThreads {
		notes = append(notes, conf.Note{Text: file + ": workerTaskThreadNum: has no effect on a job: " +
			"brigade deploy applies it to new nodes; for brigade import, use --concurrency"})
	}
	return notes
}

// Login holds the SSH login settings from sys.properties.
type Login struct {
	User, Password, KeyFile string // empty if not set
	Port                    int    // 0 if not set
}

// ReadLogin parses the SSH login settings in sys.properties. As in ossimport, a key file takes
// precedence over a password.
func ReadLogin(name string, data []byte) (Login, error) {
	pairs, _, err := conf.ReadPairs(name, data)
	if err != nil {
		return Login{}, err
	}
	l := Login{}
	for _, p := range pairs {
		switch p.Key {
		case "workerUserName", "workerUser", "slaveUserName":
			l.User = p.Value
		case "workerPassword", "slavePassword":
			if strings.Trim(p.Value, "*") != "" { // the template's placeholder is all asterisks
				l.Password = p.Value
			}
		case "privateKeyFile":
			l.KeyFile = p.Value
		case "sshPort":
			port, err := strconv.ParseUint(p.Value, 10, 16)
			if err != nil && p.Value != "" {
				return Login{}, &conf.Error{Origin: name, Line: p.Line, Column: 1, Key: p.Key, Problem: "is not a valid port", Allowed: "1 to 65535"}
			}
			l.Port = int(port)
		}
	}
	if l.KeyFile != "" {
		l.Password = ""
	}
	return l, nil
}

// isLoginKey reports whether a key of sys.properties says how to log in to the workers.
func isLoginKey(name string) bool {
	isName := func(known string) bool { return strings.EqualFold(known, name) }
	return slices.ContainsFunc(MachineKeys(), func(k conf.OldKey) bool {
		return k.Why == noLogin && (isName(k.Name) || slices.ContainsFunc(k.Also, isName))
	})
}
