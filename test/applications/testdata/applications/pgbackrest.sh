# pgBackRest archives the log of a running PostgreSQL, and alternates between full and incremental
# backups. Each full backup expires the earlier ones and their log.

PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$PATH
export PGBACKREST_CONFIG=$HOME/pgbackrest.conf PGBACKREST_STANZA=main PGHOST=$HOME

as_postgres() { setpriv --reuid postgres --regid postgres --clear-groups "$@"; }

# sql STATEMENT [FLAG...]
sql() { as_postgres psql -XAtq -v ON_ERROR_STOP=1 -c "$@"; }

connect() {
  cat >pgbackrest.conf <<END
[global]
repo1-type=s3
repo1-path=/repo
repo1-s3-endpoint=$ENDPOINT
repo1-s3-uri-style=path
repo1-s3-region=$REGION
repo1-s3-bucket=$BUCKET
repo1-s3-key=$ACCESS_KEY
repo1-s3-key-secret=$SECRET_KEY
repo1-storage-ca-file=$CA_FILE
repo1-retention-full=1
repo1-bundle=y
compress-type=lz4
start-fast=y
archive-timeout=240
log-level-file=off
lock-path=$HOME/locks
spool-path=$HOME/spool
# The template databases would triple the work.
exclude=base/1/
exclude=base/4/
[main]
pg1-path=$HOME/database
pg1-socket-path=$HOME
END
}

create() {
  chown postgres .
  as_postgres initdb --no-sync --no-locale --auth=peer --wal-segsize=1 database >/dev/null
  cat >>database/postgresql.conf <<END
listen_addresses = ''
unix_socket_directories = '$HOME'
shared_buffers = 8MB
dynamic_shared_memory_type = sysv
fsync = off
autovacuum = off
log_checkpoints = off
archive_mode = on
archive_command = 'pgbackrest archive-push %p'
END
  as_postgres pgbackrest stanza-create --no-online
  as_postgres pg_ctl start --silent --timeout 240 -D database
  sql 'CREATE TABLE rounds (round int)'
}

write() {
  local types=(incr full)
  as_postgres pgbackrest backup --type "${types[ROUND % 2]}"
  sql "INSERT INTO rounds VALUES ($ROUND)" # Only the archived log has this row.
  as_postgres pgbackrest check             # This waits for the archiver.
}

is_recovered() { [[ $(sql 'SELECT pg_is_in_recovery()' -p 5433) == f ]]; }

check() {
  # The exit code of verify is 0 even if files are damaged.
  as_postgres pgbackrest verify --output text --verbose | tee verified
  grep -qx 'status: ok' verified
  [[ $(sql 'SELECT failed_count FROM pg_stat_archiver') == 0 ]]

  rm -rf restored
  as_postgres pgbackrest restore --pg1-path "$HOME/restored" --archive-mode off
  as_postgres pg_ctl start --silent --timeout 240 -D restored -o '-p 5433'
  await "$(head -n 1 restored/postmaster.pid)" is_recovered
  sql 'SELECT round FROM rounds ORDER BY round' -p 5433 | diff <(seq "$ROUND") -
  as_postgres pg_ctl stop --silent --mode immediate -D restored
}
