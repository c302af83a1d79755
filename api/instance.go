package api

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strconv"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/openapi"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// instanceOf returns client.Job.Instance. It is a hash, because the nonce may be an idempotency key.
func instanceOf(job *fsm.Job) string {
	sum := sha256.Sum256(wire.Concat("brigade job instance", string(job.Nonce), strconv.FormatUint(job.Incarnation, 10)))
	return hex.EncodeToString(sum[:12])
}

// checkInstance rejects a request that was meant for an earlier job with the same ID.
func checkInstance(in *request, job *fsm.Job) error {
	if query := in.URL.Query(); !query.Has("instance") || query.Get("instance") == instanceOf(job) {
		return nil
	}
	return problemWith(http.StatusConflict, client.CodeConflict, "the job was replaced",
		message.New("api.job_replaced", "job %q was replaced or restarted after you read its status; check it again", job.ID))
}

func withInstance(o openapi.Operation) openapi.Operation {
	return o.Param("instance", "query", "string", "The instance from the job's status. The request fails if the job has another one.")
}
