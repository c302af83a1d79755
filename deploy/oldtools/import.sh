#!/bin/sh
# Replacement for ossimport's import.sh. It runs one job on this machine; run it again to resume an
# interrupted job. On a terminal it offers to retry failed objects, unless --yes is given.
home=${OSS_IMPORT_HOME:-$(cd "$(dirname "$0")" && pwd)}
exec "${BRIGADE:-brigade}" import "$home/conf/local_job.cfg" --ossimport-home "$home" "$@"
