//go:build integration && linux

package advice

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "serve-shell" {
		serveShell()
		return
	}
	treetest.RunAsBrigade()
	if err := binary.UseScratch(); err != nil {
		log.Fatal(err)
	}
	busy.RaiseParallel()
	m.Run()
}

// serveShell runs a command for each line of input, and prints its exit code. A process for each command
// would cost several times as much. The parent writes the arguments to .args and the variables to .env,
// and has the command's streams open as its descriptors 7, 8 and 9.
func serveShell() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		code, err := runForShell()
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(code)
	}
}

func runForShell() (code int, failed error) {
	words := func(name string) []string {
		data, err := os.ReadFile(name)
		failed = errors.Join(failed, err)
		return strings.Split(strings.TrimSuffix(string(data), "\x00"), "\x00")
	}
	stream := func(fd, flag int) *os.File {
		f, err := os.OpenFile(fmt.Sprintf("/proc/%d/fd/%d", os.Getppid(), fd), flag, 0)
		failed = errors.Join(failed, err)
		return f
	}
	os.Clearenv()
	for _, variable := range words(".env") {
		name, value, _ := strings.Cut(variable, "=")
		failed = errors.Join(failed, os.Setenv(name, value))
	}
	args := words(".args")
	in, out, errs := stream(7, os.O_RDONLY), stream(8, os.O_WRONLY|os.O_APPEND), stream(9, os.O_WRONLY|os.O_APPEND)
	if failed != nil {
		return 0, failed
	}
	app := &term.App{In: in, Out: out, Err: errs, Getenv: os.Getenv, Environ: os.Environ}
	code = tree.Run(context.Background(), &cli.Env{App: app, Stores: job.Providers()}, args)
	return code, errors.Join(in.Close(), out.Close(), errs.Close())
}
