//go:build integration && linux

package applications

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/ports"
)

// application describes a script in testdata/applications, and its bucket and key at the old server.
type application struct {
	name      string   // also names the script and the bucket
	programs  []string // each comes from the Debian package of the same name
	keyKind   string   // one of the kinds in testdata/provision.sh
	versioned bool
	public    bool // anyone may read the bucket, which has the object index.html
}

var (
	restic = application{name: "restic", programs: []string{"restic"}, keyKind: "user"}
	s3fs   = application{name: "s3fs", programs: []string{"s3fs", "rsync"}, keyKind: "key-of-user"}
)

// session is a running application: a shell that runs testdata/session.sh in its own namespaces, so
// that its mounts and daemons end with it.
type session struct {
	application
	accessKey, secretKey string

	log       string // the path of the file with the application's output
	commands  io.Writer
	responses *os.File
}

// startSession starts an application that trusts the certificate authority caPEM.
func startSession(t *testing.T, app application, caPEM string) *session {
	t.Helper()
	needs.Root(t, "each application runs in its own namespaces")
	for _, program := range app.programs {
		needs.Tool(t, program, program)
	}
	// Unlike t.TempDir, this is short enough for sockets, and PostgreSQL's user can reach it.
	dir, err := os.MkdirTemp("", app.name)
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	must(t, os.WriteFile(filepath.Join(dir, "ca.pem"), []byte(caPEM), 0o644))
	address, err := ports.Address()
	must(t, err)

	s := &session{application: app, accessKey: app.name + "-key", secretKey: rand.Text(), log: filepath.Join(dir, "log")}
	unshare := driver.Program{Path: "unshare", Env: []string{"HOME=" + dir, "FREE_ADDRESS=" + address}}
	cmd := unshare.Command(t.Context(), "--mount-proc", "--pid", "--ipc", "--kill-child", "bash", "testdata/session.sh", app.name)
	s.commands, err = cmd.StdinPipe()
	must(t, err)
	reader, writer, err := os.Pipe()
	must(t, err)
	defer writer.Close()
	s.responses, cmd.ExtraFiles = reader, []*os.File{writer}
	process, err := driver.StartLogged(cmd, s.log)
	must(t, err)
	t.Cleanup(func() {
		process.Kill()
		reader.Close()
	})
	return s
}

// variables returns the variables that the guide's commands and the scripts expect.
func (s *session) variables() []string {
	return []string{"APP=" + s.name, "BUCKET=" + s.name, "ACCESS_KEY=" + s.accessKey, "SECRET_KEY=" + s.secretKey}
}

// connect points the application at a server, and sets any further variables.
func (s *session) connect(endpoint, region string, more ...string) error {
	return s.do("connect", slices.Concat(s.variables(), []string{"ENDPOINT=" + endpoint, "REGION=" + region}, more)...)
}

// do sets variables, which must not contain spaces, and takes a step. A failed step ends the session.
func (s *session) do(step string, variables ...string) error {
	fmt.Fprintln(s.commands, step, strings.Join(variables, " "))
	s.responses.SetReadDeadline(time.Now().Add(timeout))
	if _, err := bufio.NewReader(s.responses).ReadString('\n'); err != nil {
		log, _ := os.ReadFile(s.log)
		return fmt.Errorf("%s failed in the step %s (%w); its output ends with:\n%s", s.name, step, err, log[max(0, len(log)-3000):])
	}
	return nil
}

// steps takes steps until one fails.
func (s *session) steps(steps ...string) error {
	for _, step := range steps {
		if err := s.do(step); err != nil {
			return err
		}
	}
	return nil
}
