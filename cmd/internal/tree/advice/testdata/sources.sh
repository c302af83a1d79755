## directories in exclusions
servers old
for line in mirror 's3 sync'; do
  for pattern in "$PWD/src/my sub"{/,} "$PWD/src/my\\ sub/" './src/my sub/'; do
    fresh; mv src/sub 'src/my sub'; given 0 $line ./src ./dst "--exclude=$pattern"; holds dst a.log keep.db; omits 'matched no'
    rm -r dst state; take 'write "([^"]*)"'; undo; again --exclude "$took"; holds dst a.log keep.db; omits 'relative to|matched no'
  done
done
for pattern in bkt/sub{/,}; do fresh; ok mirror old/bkt ./dst --exclude $pattern; holds dst a.log keep.db; done

## unusual sources
servers old
mkfifo pipe; given 1 copyto pipe dst/a; take 'is a pipe.*write it to a file'; ok copyto src/a.log dst/a; holds dst a
mkdir -p config/rclone
printf '%s\n' '[local]' 'type = local' '[AWS]' 'type = s3' 'provider = Minio' "endpoint = $old" 'env_auth = true' >config/rclone/rclone.conf
given 2 sync local:$PWD/src AWS:/bkt/in/; take 'use the path itself'
given 2 sync $PWD/src AWS:/bkt/in/; from remotes_rclone.go; run 'run: (.*)'; again; holds .old/bkt/in $all
cp src/a.log .old/bkt/odd; setfattr -n user.etag -v 0123456789abcdef0123456789abcdef .old/bkt/odd # its only checksum
given 3 copyto old:bkt/odd got --set retries=0; add 'copy it with (--verify size)'; cmp got src/a.log

## a source that has gone
ok copy src dst; mv src drawer; mkdir src
given 3 copy src dst; from fsm/gone.go; add --restart; again; holds dst $all
