# A container registry keeps the image "base" and two more. It uploads even small layers in parts,
# moves them with a copy, and redirects downloads to presigned URLs.

repository=docker://$FREE_ADDRESS/app

skopeo() { command skopeo --insecure-policy --tmpdir "$HOME" "$@"; }

connect() {
  if [[ -v daemon ]]; then
    kill "$daemon"
    wait "$daemon" || true
  fi
  cat >registry.yml <<END
version: 0.1
log: {level: error, accesslog: {disabled: true}}
http: {addr: "$FREE_ADDRESS", secret: for-tests}
storage:
  delete: {enabled: true}
  s3: {regionendpoint: "$ENDPOINT", region: $REGION, bucket: $BUCKET, accesskey: "$ACCESS_KEY", secretkey: "$SECRET_KEY"}
END
  docker-registry serve registry.yml &>>registry.log &
  daemon=$!
  await "$daemon" curl -fs -o /dev/null "http://$FREE_ADDRESS/v2/"
}

# push TAG
push() {
  random_file content 20000
  tar -czf "layers/$1" content
  skopeo copy --quiet --dest-tls-verify=false "tarball:layers/$1" "$repository:$1" || { tail -n 3 registry.log; false; }
}

create() {
  mount -t tmpfs tmpfs /var/lib # As root, skopeo has its cache there.
  mkdir layers
  push base
}

write() {
  push "v$ROUND"
  if ((ROUND > 2)); then
    skopeo delete --tls-verify=false "$repository:v$((ROUND - 2))"
    rm "layers/v$((ROUND - 2))"
    docker-registry garbage-collect registry.yml >/dev/null
  fi
}

compare_tags() { skopeo list-tags --tls-verify=false "$repository" | jq -r '.Tags[]' | sort | diff <(ls layers) -; }

# skopeo verifies the digest of everything that it pulls.
check() {
  local layer
  # SeaweedFS lists an emptied directory, and thus a deleted tag, until its periodic cleanup.
  while [[ $PRODUCT == SeaweedFS ]] && ! compare_tags; do sleep 5; done
  compare_tags
  for layer in layers/*; do
    rm -rf pulled
    skopeo copy --quiet --src-tls-verify=false "$repository:${layer#*/}" dir:pulled
    cmp "$layer" "pulled/$(sha256sum <"$layer" | cut -d ' ' -f 1)"
  done
  forbid 'response.status=5' registry.log
}
