//go:build integration && nightly && linux

package applications

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

var allApplications = []application{
	restic,
	s3fs,
	{name: "registry", programs: []string{"docker-registry", "skopeo"}, keyKind: "member-of-group"},
	{name: "pgbackrest", programs: []string{"pgbackrest"}, keyKind: "user", versioned: true},
	{name: "s3cmd", programs: []string{"s3cmd"}, keyKind: "key-of-root", versioned: true, public: true},
}

// withVersionedRestic returns allApplications with versioning only for restic. s3fs and the registry
// never have it, because MinIO would keep listing the directories that they delete.
func withVersionedRestic() []application {
	apps := slices.Clone(allApplications)
	for i := range apps {
		apps[i].versioned = apps[i].name == restic.name
	}
	return apps
}

func TestDestinations(t *testing.T) {
	for _, destination := range []struct {
		product string
		start   func(testing.TB) *servers.S3Server
	}{
		{"MinIO", servers.StartMinIO},
		{"SeaweedFS", servers.StartSeaweedFS},
		{"Garage", servers.StartGarage},
		{"versitygw", servers.StartVersityGW},
		{"Ceph", servers.StartCeph},
	} {
		t.Run(destination.product, func(t *testing.T) {
			s := newSite(t, singleMinIO(t), destination.start(t))
			s.install(s.oldURL, allApplications...)
			s.migrate()
			s.judge(destination.product)
		})
	}
}

func TestFromMinIOOf2023(t *testing.T) {
	s := newSite(t, []*servers.S3Server{servers.StartOldMinIO(t, servers.MinIO2023)}, servers.StartMinIO(t))
	s.install(s.oldURL, allApplications...)
	s.migrate()
	s.judge("MinIO")
}

func TestFromFourNodes(t *testing.T) {
	s := newSite(t, servers.StartDistributedMinIO(t), servers.StartMinIO(t))
	s.install(s.oldURL, allApplications...)
	s.migrate()
	s.judge("MinIO")
}

func TestThroughACluster(t *testing.T) {
	s := newSite(t, singleMinIO(t), servers.StartMinIO(t))
	s.install(s.oldURL, withVersionedRestic()...)
	s.startCluster()
	s.whileWriting(func() {
		s.operator.run(submitMigration)
		s.operator.run("brigade ctl status server --watch", exitIncomplete)
	})
	s.operator.run("brigade ctl cutover server --step stopped")
	s.operator.run("brigade ctl cutover server --step switched -o migration.html")
	s.judge("MinIO")
}
