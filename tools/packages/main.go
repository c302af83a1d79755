// Command packages builds the release artifacts: archives of static binaries, Debian and Red Hat
// packages, an OCI image, SBOMs, and their checksums, which it signs if it is given a key. It is run
// by make packages, and uploads nothing.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// maker builds the artifacts for one version.
type maker struct {
	version, nfpm, out string
	syft, cosign       string    // programs; syft is "" if an unsigned build has to do without it
	key                string    // cosign's private key, or "" for an unsigned build
	stamp              time.Time // modification time of every file, for reproducible builds
	work               string    // temporary directory
}

// platform is a GOOS and GOARCH pair.
type platform struct{ system, arch string }

func (p platform) String() string { return p.system + "/" + p.arch }

func main() {
	m := &maker{}
	flag.StringVar(&m.version, "version", "", "version number, without the leading v")
	flag.StringVar(&m.nfpm, "nfpm", "bin/tools/nfpm", "path of the nfpm binary")
	flag.StringVar(&m.syft, "syft", "syft", "name or path of the syft binary")
	flag.StringVar(&m.cosign, "cosign", "cosign", "name or path of the cosign binary")
	flag.StringVar(&m.key, "key", "", "cosign's private key, as a file or env://NAME; its password is in COSIGN_PASSWORD")
	flag.StringVar(&m.out, "out", "dist", "output directory")
	list := flag.String("platforms", "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64,windows/amd64,windows/arm64", "comma-separated platforms to build for")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := m.run(ctx, strings.FieldsFunc(*list, func(r rune) bool { return r == ',' }))
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "packages:", err)
		os.Exit(1)
	}
}

func (m *maker) run(ctx context.Context, list []string) (err error) {
	if m.version == "" {
		return errors.New("-version is required")
	}
	if err := os.MkdirAll(m.out, 0o755); err != nil {
		return err
	}
	if m.work, err = os.MkdirTemp(m.out, "work-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(m.work)) }()
	if err := m.checkTools(ctx); err != nil {
		return err
	}
	if err := m.removeSums(); err != nil {
		return err
	}
	m.stamp = committed(ctx)
	if err := m.documents(ctx); err != nil {
		return err
	}
	var made []string
	var images []platform
	for _, text := range list {
		system, arch, ok := strings.Cut(text, "/")
		if !ok {
			return fmt.Errorf("invalid platform %q: expected OS/ARCH, such as linux/amd64", text)
		}
		files, err := m.platform(ctx, platform{system, arch})
		if err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
		if made = append(made, files...); system == "linux" {
			images = append(images, platform{system, arch})
		}
	}
	if len(images) > 0 {
		name, err := m.image(images)
		if err != nil {
			return fmt.Errorf("image: %w", err)
		}
		made = append(made, name)
	}
	return m.sums(ctx, made)
}

// committed returns the time in SOURCE_DATE_EPOCH, following the convention of other packaging
// tools, or else the time of the last commit.
func committed(ctx context.Context) time.Time {
	text := os.Getenv("SOURCE_DATE_EPOCH")
	if out, err := exec.CommandContext(ctx, "git", "log", "-1", "--format=%ct").Output(); text == "" && err == nil {
		text = strings.TrimSpace(string(out))
	}
	var seconds int64
	if _, err := fmt.Sscan(text, &seconds); err != nil {
		return time.Unix(0, 0).UTC()
	}
	return time.Unix(seconds, 0).UTC()
}

// build builds the program for a platform.
func (m *maker) build(ctx context.Context, p platform) (path string, err error) {
	path = filepath.Join(m.work, p.system+"-"+p.arch, "brigade")
	if p.system == "windows" {
		path += ".exe"
	}
	fmt.Println("build", p)
	return path, run(ctx, []string{"CGO_ENABLED=0", "GOOS=" + p.system, "GOARCH=" + p.arch},
		"go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w -X main.version="+m.version, "-o", path, "./cmd/brigade")
}

// documents builds the program for this machine and uses it to generate the man pages and shell
// completions.
func (m *maker) documents(ctx context.Context) error {
	program, err := m.build(ctx, platform{runtime.GOOS, runtime.GOARCH})
	if err != nil {
		return err
	}
	if err := run(ctx, nil, program, "man", filepath.Join(m.work, "man")); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(m.work, "completion"), 0o755); err != nil {
		return err
	}
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		text, err := exec.CommandContext(ctx, program, "completion", shell).Output()
		if err != nil {
			return fmt.Errorf("completion for %s: %w", shell, err)
		}
		if err := os.WriteFile(filepath.Join(m.work, "completion", shell), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// platform builds the archive and the SBOM for a platform and, for Linux, the packages. It returns
// their file names.
func (m *maker) platform(ctx context.Context, p platform) (made []string, err error) {
	program, err := m.build(ctx, p)
	if err != nil {
		return nil, err
	}
	if m.syft != "" {
		name, err := m.sbom(ctx, p, program)
		if err != nil {
			return nil, err
		}
		made = append(made, name)
	}
	name, err := m.archive(p, program)
	made = append(made, name)
	if err != nil || p.system != "linux" {
		return made, err
	}
	stage, err := m.stage(program)
	if err != nil {
		return nil, err
	}
	for _, format := range []string{"deb", "rpm"} {
		name := fmt.Sprintf("brigade-%s-%s.%s", m.version, p.arch, format)
		env := []string{"VERSION=" + m.version, "ARCH=" + p.arch, "STAGE=" + stage, fmt.Sprintf("SOURCE_DATE_EPOCH=%d", m.stamp.Unix())}
		if err := run(ctx, env, m.nfpm, "package", "--config", "deploy/packages/nfpm.yaml", "--packager", format, "--target", filepath.Join(m.out, name)); err != nil {
			return nil, err
		}
		made = append(made, name)
	}
	return made, nil
}

// stage copies the generated files and the manual into the program's directory, where nfpm reads them,
// and returns that directory.
func (m *maker) stage(program string) (dir string, err error) {
	dir = filepath.Dir(program)
	unit, err := os.ReadFile("deploy/brigade.service")
	if err != nil {
		return "", err
	}
	text := strings.ReplaceAll(string(unit), "/usr/local/bin/", "/usr/bin/")
	if err := os.WriteFile(filepath.Join(dir, "brigade.service"), []byte(text), 0o644); err != nil {
		return "", err
	}
	for _, folder := range []string{"man", "completion"} {
		if err := os.CopyFS(filepath.Join(dir, folder), os.DirFS(filepath.Join(m.work, folder))); err != nil && !errors.Is(err, fs.ErrExist) {
			return "", err
		}
	}
	return dir, stageManual(filepath.Join(dir, "manual"))
}

// run runs a command. If the command fails, the error includes its output.
func run(ctx context.Context, env []string, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, out)
	}
	return nil
}
