package servers

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/ports"
)

// site sets up an S3 server that consists of several programs. All of its methods fail the test on
// an error.
type site struct {
	*S3Server
	t       testing.TB
	running []*process
}

// newSite returns a site with a free port, an empty directory and random keys.
func newSite(t testing.TB) *site {
	s := &site{t: t, S3Server: &S3Server{
		AccessKey: "brigade" + rand.Text()[:8], SecretKey: rand.Text(), Region: "us-east-1", Dir: t.TempDir(),
	}}
	s.URL = fmt.Sprintf("http://127.0.0.1:%d", s.port())
	return s
}

// address returns the host and port of the S3 API.
func (s *site) address() string { return strings.TrimPrefix(s.URL, "http://") }

func (s *site) port() int {
	s.t.Helper()
	port, err := ports.Reserve()
	if err != nil {
		s.t.Fatal(err)
	}
	return port
}

// tool returns the path of a program that make tools provides.
func (s *site) tool(name string) string {
	s.t.Helper()
	needs.IntegrationTag(s.t)
	path, err := findTool(name, "BRIGADE_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_")))
	if err != nil {
		needs.Lacks(s.t, "%s (make tools, with micromamba on PATH)", name)
	}
	return path
}

// mkdir creates a subdirectory and returns its path.
func (s *site) mkdir(name string) string {
	s.t.Helper()
	path := filepath.Join(s.Dir, name)
	if err := os.MkdirAll(path, 0o700); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// write creates a file and returns its path.
func (s *site) write(name, format string, args ...any) string {
	s.t.Helper()
	path := filepath.Join(s.Dir, name)
	if err := os.WriteFile(path, fmt.Appendf(nil, format, args...), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// run runs a command to its end and returns its standard output.
func (s *site) run(path string, args ...string) string {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), siteTimeout)
	defer cancel()
	var stderr tail
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Dir, cmd.Stderr = s.Dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s%s", filepath.Base(path), err, &stderr, s.logs())
	}
	return string(out)
}

// start runs a program until the test ends. The last one becomes the server's process.
func (s *site) start(env []string, path string, args ...string) {
	s.t.Helper()
	p, err := startProcess(path, args, append(env, "HOME="+s.Dir))
	if err != nil {
		s.t.Fatal(err)
	}
	s.process, s.running = p, append(s.running, p)
	s.t.Cleanup(func() {
		if err := p.stop(); err != nil {
			s.t.Error(err)
		}
		if s.t.Failed() {
			s.t.Logf("%s printed:\n%s", filepath.Base(path), p.output)
		}
	})
}

// siteTimeout is how long each step of a site's setup may take.
const siteTimeout = 5 * time.Minute

// await calls try until it succeeds.
func (s *site) await(try func(context.Context) error) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), siteTimeout)
	defer cancel()
	for err := try(ctx); err != nil; err = try(ctx) {
		for _, p := range s.running {
			select {
			case <-p.exited:
				s.t.Fatalf("a server exited during startup: %v\n%s", err, s.logs())
			case <-ctx.Done():
				s.t.Fatalf("the server is not ready after %v: %v\n%s", siteTimeout, err, s.logs())
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
}

func (s *site) logs() string {
	var all strings.Builder
	for _, p := range s.running {
		fmt.Fprintf(&all, "%s:\n%s\n", filepath.Base(p.cmd.Path), p.output)
	}
	return all.String()
}

var versionNumber = regexp.MustCompile(`\b\d+\.\d+(\.\d+)?`)

// ready waits until the server accepts its keys. It takes the server's version from the first number
// in text.
func (s *site) ready(text string) *S3Server {
	s.t.Helper()
	s.Version = versionNumber.FindString(strings.ReplaceAll(text, "v", " "))
	s.await(func(ctx context.Context) error {
		_, err := s.client().ListBuckets(ctx, &s3.ListBucketsInput{}, func(o *s3.Options) { o.RetryMaxAttempts = 1 })
		return err
	})
	return s.S3Server
}

// StartCeph starts a Ceph cluster with one monitor, one OSD that keeps its data in memory, and the
// S3 gateway. It takes about ten seconds.
func StartCeph(t testing.TB) *S3Server {
	t.Helper()
	mon, osd := needs.Tool(t, "ceph-mon", "ceph-mon"), needs.Tool(t, "ceph-osd", "ceph-osd")
	gateway, admin := needs.Tool(t, "radosgw", "radosgw"), needs.Tool(t, "radosgw-admin", "radosgw")
	s := newSite(t)
	monitor := fmt.Sprintf("v2:127.0.0.1:%d", s.port())
	conf := s.write("ceph.conf", `[global]
fsid = 6f1c2a54-8d0e-4b7a-9c35-2e4d6a8b0c1f
mon host = %[2]s
public addr = 127.0.0.1
cluster addr = 127.0.0.1
ms bind msgr1 = false
ms mon client mode = crc
auth cluster required = none
auth service required = none
auth client required = none
run dir = %[1]s
crash dir = %[1]s
admin socket = ""
log file = ""
mon cluster log file = /dev/null
mon data = %[3]s
mon data avail crit = 0
mon allow pool size one = true
paxos propose interval = 0.1
osd data = %[4]s
osd objectstore = memstore
osd class load list = *
osd class default list = *
osd crush chooseleaf type = 0
osd pool default size = 1
osd pool default pg num = 1
osd pool default pg autoscale mode = off
memstore device bytes = 4294967296
rgw data = %[1]s
rgw frontends = beast endpoint=%[5]s
rgw thread pool size = 32
`, s.Dir, monitor, s.mkdir("mon"), s.mkdir("osd"), s.address())
	s.AdminEnv = []string{"CEPH_CONF=" + conf}
	s.run(mon, "-c", conf, "-i", "a", "--mkfs", "--public-addr", monitor)
	s.start(nil, mon, "-c", conf, "-i", "a", "-f")
	s.run(python, needs.Tool(t, "ceph", "ceph-common"), "-c", conf, "osd", "create")
	s.run(osd, "-c", conf, "-i", "0", "--mkfs")
	s.start(nil, osd, "-c", conf, "-i", "0", "-f")
	created := s.run(admin, "-c", conf, "user", "create", "--uid", "test", "--display-name", "test")
	s.AccessKey, s.SecretKey = s.find(created, `"access_key": "(.*)"`), s.find(created, `"secret_key": "(.*)"`)
	s.start(nil, gateway, "-c", conf, "-n", "client.rgw", "-f")
	return s.ready(s.run(gateway, "--version"))
}

// python is the interpreter for which Debian installs its modules.
const python = "/usr/bin/python3"

// find returns what the group in pattern matches in a program's output.
func (s *site) find(output, pattern string) string {
	s.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(output)
	if match == nil {
		s.t.Fatalf("the output does not match %s", pattern)
	}
	return match[1]
}

// StartGarage starts Garage (https://garagehq.deuxfleurs.fr) with its usual region, "garage". It is
// licensed under the AGPL, and only runs as a separate program.
func StartGarage(t testing.TB) *S3Server {
	t.Helper()
	s := newSite(t)
	s.Region = "garage"
	garage := s.tool("garage")
	conf := s.write("garage.toml", `metadata_dir = %q
data_dir = %q
replication_factor = 1
rpc_bind_addr = "127.0.0.1:%[3]d"
rpc_public_addr = "127.0.0.1:%[3]d"
rpc_secret = "%[4]x"
[s3_api]
s3_region = %[5]q
api_bind_addr = %[6]q
`, s.mkdir("meta"), s.mkdir("data"), s.port(), (rand.Text() + rand.Text())[:32], s.Region, s.address())
	s.AdminEnv = []string{"GARAGE_CONFIG_FILE=" + conf}
	s.start(nil, garage, "-c", conf, "server")
	s.await(func(ctx context.Context) error { return exec.CommandContext(ctx, garage, "-c", conf, "status").Run() })
	node, _, _ := strings.Cut(s.run(garage, "-c", conf, "node", "id", "-q"), "@")
	s.run(garage, "-c", conf, "layout", "assign", "-z", "here", "-c", "5G", node)
	s.run(garage, "-c", conf, "layout", "apply", "--version", "1")
	created := s.run(garage, "-c", conf, "key", "create", "test")
	s.AccessKey, s.SecretKey = s.find(created, `Key ID: +(\w+)`), s.find(created, `Secret key: +(\w+)`)
	s.run(garage, "-c", conf, "key", "allow", "--create-bucket", "test")
	return s.ready(s.run(garage, "--version"))
}

// StartSeaweedFS starts SeaweedFS (https://github.com/seaweedfs/seaweedfs) with its S3 gateway.
func StartSeaweedFS(t testing.TB) *S3Server {
	t.Helper()
	s := newSite(t)
	s.VersionsOmitFolders = true
	weed := s.tool("weed")
	users := s.write("users.json", `{"identities": [{"name": "test", "credentials": [{"accessKey": %q, "secretKey": %q}],
	"actions": ["Admin", "Read", "Write", "List", "Tagging"]}]}`, s.AccessKey, s.SecretKey)
	_, port, _ := strings.Cut(s.address(), ":")
	args := []string{
		"server", "-dir=" + s.mkdir("data"), "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-master.raftHashicorp", "-master.electionTimeout=1s", "-master.volumeSizeLimitMB=256", "-volume.max=500",
		"-filer.localSocket=", "-s3", "-s3.config=" + users, "-s3.port=" + port, "-s3.port.iceberg=0",
	}
	master, masterGRPC := s.port(), s.port()
	s.AdminEnv = []string{fmt.Sprintf("MASTER_ADDRESS=127.0.0.1:%d.%d", master, masterGRPC)}
	args = append(args, fmt.Sprint("-master.port=", master), fmt.Sprint("-master.port.grpc=", masterGRPC))
	for _, flag := range []string{"volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
		args = append(args, fmt.Sprintf("-%s=%d", flag, s.port()))
	}
	s.start(nil, weed, args...)
	return s.ready(s.run(weed, "version"))
}

// StartRcloneServe starts "rclone serve s3" (https://rclone.org/commands/rclone_serve_s3/) on an
// empty directory. Debian 12's rclone is too old for that.
func StartRcloneServe(t testing.TB) *S3Server {
	t.Helper()
	s := newSite(t)
	rclone := s.tool("rclone-serve")
	keys := fmt.Sprintf(`RCLONE_AUTH_KEY="%s,%s"`, s.AccessKey, s.SecretKey)
	s.start([]string{keys}, rclone, "serve", "s3", s.mkdir("data"), "--addr", s.address(), "--config", "")
	return s.ready(s.run(rclone, "version"))
}

// swiftRings builds rings with one device, for the three servers whose ports are the arguments.
const swiftRings = `
import sys, swift
from swift.common.ring import RingBuilder
for name, port in zip(["account", "container", "object"], sys.argv[1:]):
    ring = RingBuilder(2, 1, 1)
    ring.add_dev(dict(id=0, region=1, zone=1, ip="127.0.0.1", port=int(port), device="disk", weight=1))
    ring.rebalance()
    ring.get_ring().save(name + ".ring.gz")
print(swift.__version__)
`

// swiftServer runs the server whose name and configuration file are the arguments. Swift's own
// commands would also read /etc/swift/swift.conf.
const swiftServer = `
import sys
from swift.common import utils
utils.SWIFT_CONF_FILE = sys.argv[3]
from swift.common.wsgi import run_wsgi
run_wsgi(sys.argv[2], sys.argv[1] + "-server", verbose=True)
`

// StartSwift starts OpenStack Swift with its s3api middleware
// (https://docs.openstack.org/swift/latest/middleware.html). The temporary directory must support
// extended attributes.
func StartSwift(t testing.TB) *S3Server {
	t.Helper()
	for _, name := range []string{"account", "container", "object", "proxy"} {
		needs.Tool(t, "swift-"+name+"-server", "swift-"+name)
	}
	memcached := needs.Tool(t, "memcached", "memcached")
	s := newSite(t)
	s.AccessKey = "test:tester"
	s.mkdir("disk")
	shared := s.write("swift.conf", "[swift-hash]\nswift_hash_path_suffix = test\n")
	start := func(name string, port any, sections string) {
		conf := s.write(name+".conf", `[DEFAULT]
bind_ip = 127.0.0.1
bind_port = %v
user = %s
swift_dir = %[3]s
devices = %[3]s
mount_check = false
disable_fallocate = true
fallocate_reserve = 0
workers = 0
conn_timeout = 60
node_timeout = 120
container_update_timeout = 120
log_level = ERROR
log_address = /dev/null
[app:%[4]s-server]
use = egg:swift#%[4]s
%[5]s`, port, strings.TrimSpace(s.run("id", "-un")), s.Dir, name, sections)
		s.start(nil, python, "-c", swiftServer, name, conf, shared)
	}
	listening := []string{fmt.Sprint(s.port()), fmt.Sprint(s.port()), fmt.Sprint(s.port())}
	version := s.run(python, append([]string{"-c", swiftRings}, listening...)...)
	for i, name := range []string{"account", "container", "object"} {
		start(name, listening[i], "[pipeline:main]\npipeline = "+name+"-server\n")
	}
	cache := fmt.Sprint(s.port())
	s.start(nil, memcached, "-l", "127.0.0.1", "-p", cache, "-u", "nobody")
	_, port, _ := strings.Cut(s.address(), ":")
	start("proxy", port, fmt.Sprintf(`account_autocreate = true
error_suppression_interval = 0
[pipeline:main]
pipeline = cache listing_formats s3api tempauth copy slo versioned_writes symlink proxy-server
[filter:cache]
use = egg:swift#memcache
memcache_servers = 127.0.0.1:%s
[filter:tempauth]
use = egg:swift#tempauth
user_test_tester = %s .admin
[filter:versioned_writes]
use = egg:swift#versioned_writes
allow_object_versioning = true
[filter:s3api]
use = egg:swift#s3api
[filter:listing_formats]
use = egg:swift#listing_formats
[filter:copy]
use = egg:swift#copy
[filter:slo]
use = egg:swift#slo
[filter:symlink]
use = egg:swift#symlink
`, cache, s.SecretKey))
	s.StrayChunks = true
	return s.ready(version)
}
