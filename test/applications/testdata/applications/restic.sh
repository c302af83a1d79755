# restic keeps two snapshots of a directory. Pruning replaces most objects of the small repository.

restic() {
  command restic --no-cache --cacert "$CA_FILE" "$@" 2>&1 | tee output
  forbid 'retrying' output
}

connect() {
  export RESTIC_REPOSITORY=s3:$ENDPOINT/$BUCKET RESTIC_PASSWORD=for-tests
  export AWS_ACCESS_KEY_ID=$ACCESS_KEY AWS_SECRET_ACCESS_KEY=$SECRET_KEY AWS_DEFAULT_REGION=$REGION
}

create() {
  restic init
  random_file files/constant 50000
}

write() {
  random_file files/changing 50000
  random_file "files/round-$ROUND" 1000
  restic backup --quiet files
  restic forget --quiet --keep-last 2 --prune --max-unused 0
}

check() {
  restic check --read-data
  forbid 'not referenced|additional files|several indexes' output # A pruned object has come back.
  rm -rf restored
  restic restore latest --target restored
  diff -r files restored/files
}
