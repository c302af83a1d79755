## unfinished local jobs
extra; lifted='--set delete.max_share=100%'
code=1 ok sync src/ dst/ $lifted --compare always --stop-after objects=1; given 0 sync src/ dst/ $lifted --compare always --dry-run
add 'use (--restart) to discard'; omits 'already selected'; undo; again $took --exclude extra; holds dst a.log extra keep.db sub/b.log
fresh; mkdir dst; touch dst/{x,y}; sleep 3; code=3 ok sync src dst --set delete.max=1; rm -r src; echo x >src
given 1 sync src dst --set delete.max=1; run 'use (brigade copy)' src dst; holds dst a.log keep.db src sub/b.log x y
fresh; ok move src dst $now; mkdir other; echo newer text >other/a.log; given 3 migrate other dst --yes --set migration.keep_newer=false --set delete.mode=off
from moved.go; run 'brigade ctl destinations release [^;)]*'; again; cmp other/a.log dst/a.log

## two jobs for the same places
# Earlier releases derived the ID from the URLs with their options.
id() { echo import-$(printf 'copy\n%s\n%s' "file://$PWD/src$1" file://$PWD/dst | sha256sum | cut -c-12); }
first=$(id '?links=keep') second=$(id)
ok sync src dst --links --id $first; touch src/z dst/{x,y}; sleep 3; code=3 ok sync src dst --id $second --set delete.max=1
given 3 sync src dst --links --set delete.max=1; code=3 add 'use (--id)' $first; prints $first; omits $second
find state/brigade/jobs/$second -type f -exec sh -c 'for f; do yes | head -c 9000 >"$f"; done' sh {} +
given 1 sync src dst --links --set delete.max_share=100%; add 'with (--id)' $first; holds dst $all z

## lists of other tools
servers old
rclone lsl src >list 2>.log; given '[12]' copy src dst --set filter.keys_from=list; take 'rclone lsf.*-only'; $took src >list 2>.log; again; holds dst $all
fresh; rclone lsjson src >list 2>.log; given '[12]' copy src dst --set filter.keys_from=list; take 'rclone lsf.*-only'; $took src >list 2>.log; again; holds dst $all
aws s3 ls s3://bkt --recursive --endpoint-url $old >list; fresh; given '[12]' copy old:bkt dst --set filter.keys_from=list
run 'aws s3api .* text' --bucket bkt --endpoint-url $old; echo "$out" >list; again; holds dst $all
fresh; awk 'BEGIN { for (i = 0; i < 5000; i++) { for (j = 0; j < 14; j++) printf "%07x", rand() * 2^28; print "" } }' >list; echo a.log >>list
(cd src; xargs touch <../list); given 2 ls src --include-from=list; swap 'use (--files-from)' list; prints a.log; omits keep.db

## leftovers of a migration
extra; records='surplus: (brigade ctl report [^<"]*--json)' keep='--set delete.mode=off --set migration.check=false'
answer=$'y\ny\ny' given 0 migrate src dst --watch --yes $keep -o r.html --state-dir s
advice=${advice#*for details, run}; from localcmd/migrate.go; run "$records"; prints '"key":"extra"'
shown r.html; from report/migration.go; run "$records"; prints '"key":"extra"'
extra; node; ok ctl add src dst --id j --set preset=migrate $keep --yes $D; reaches succeeded
given 0 ctl status j --json $D; from leftbehind.go; run "$records" $D; prints '"key":"extra"'
given 0 ctl report j $D; from ctl/report.go; run "$records"; prints '"key":"extra"'

## interrupted migrations
mkdir -p dst/a.log/x; touch dst/a.log/x/y; stop='grep -q "all records" .out' given '[13]' copy src dst --watch
rm -r dst/a.log; take 'with or without --watch'; undo; again; holds dst $all
# until_safe confirms that writes have stopped, and presses Ctrl-C after the verdict and the command $1.
until_safe() {
  fresh; typed=(migrate src dst --yes -o out/r.html --watch); : >.tty
  { echo y; eventually 'grep -q "It is safe to switch" .tty' >&2; eval "$1"; printf '\3'; } | SHELL=$BASH script -qc "${PROGRAM@Q} ${typed[*]}" /dev/null >.tty
  shown .tty
}
mkdir out; until_safe; swap 'report, repeat the command with (--final)'; ok verify-report out/r.html
until_safe 'mkdir dst/z; touch dst/z/y src/z'; rm -r dst/z; swap 'catch up, run the command with (--final)'; holds dst $all z
fresh; typed=(migrate src dst --yes -o out/r.html --watch); : >.tty
{ echo y; eventually 'grep -q "It is safe to switch" .tty' >&2; rm -r out; touch out; echo y; } | SHELL=$BASH script -qc "${PROGRAM@Q} ${typed[*]}" /dev/null >.tty
shown .tty; rm out; mkdir out; swap 'again with (--final)'; ok verify-report out/r.html

## policies of a migration
servers old new
policy() { s3 -X PUT "$old/bkt?policy=" -d '{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::bkt/*"}'"$1"']}'; }
public() { curl -sf $new/$1/a.log | cmp - src/a.log; }
final() { given '[034]' migrate old:bkt new:$1 --yes --final --id $1 "${@:2}"; report $1; }
report() { ok ctl report $1 -o $1.html --lang $lang; shown $1.html; }
for lang in en zh; do
  policy; s3 -X PUT $new/existed-$lang; final existed-$lang --set buckets.existing=keep; add '--set buckets.existing=configure'; public existed-$lang
  ok migrate old:bkt new:kept-$lang --yes --id kept-$lang; s3 -T src/a.log $new/kept-$lang/extra
  final kept-$lang --set delete.mode=off --set migration.check=false; add '--set buckets.retained=publish'; public kept-$lang
  ok migrate old:bkt new:frozen-$lang --yes --id frozen-$lang
  policy ',{"Effect":"Deny","Principal":"*","Action":["s3:PutObject","s3:DeleteObject"],"Resource":"arn:aws:s3:::bkt/*"}'
  given 0 migrate old:bkt new:frozen-$lang --yes --id frozen-$lang; report frozen-$lang
  add '--set buckets.changed_rules=revert' --final; public frozen-$lang; out=$(s3 "$new/frozen-$lang?policy="); omits Deny
done

## limited permissions
servers old
ok remote add guest --endpoint $old --access-key env:GUEST --secret-key env:GUEST_SECRET
allow() { s3 -X PUT "$old/bkt?policy=" -d '{"Statement":[{"Effect":"Allow","Principal":{"AWS":["'$GUEST'"]},"Action":['$1'],"Resource":["arn:aws:s3:::bkt","arn:aws:s3:::bkt/*"]}]}'; }
allow '"s3:GetObject","s3:ListBucket"'; node
ok ctl add guest:bkt old:made --id j --create-bucket --versions all --yes $D; reaches 'paused|failed'; given 0 ctl status j $D
from bucketsetup.go; run 'brigade ctl edit .*=current'; advice=$out; run 'brigade ctl continue j --data data'; reaches succeeded; holds .old/made $all
# The destination's copy is wrong, and its ETag is not a checksum.
sleep 13 # Times must differ by more than ten seconds.
echo A.LOG >wrong; s3 -T wrong $old/bkt/a.log; setfattr -n user.etag -v opaque .old/bkt/a.log
allow '"s3:PutObject","s3:ListBucket"'; given 0 copy src guest:bkt --id denied
allow '"s3:*"'; add '--set compare=checksum'; cmp src/a.log .old/bkt/a.log

## MinIO
ok remote add one --endpoint $minio1 --access-key env:minio1_id --secret-key env:minio1_secret
ok remote add two --endpoint $minio2 --access-key env:minio2_id --secret-key env:minio2_secret
export MC_HOST_ALIAS=http://$minio1_id:$minio1_secret@${minio1#*//}
mc() { "$MC" "$@"; }
ok copy src one:bkt --create-bucket
for lang in en zh; do
  execute "mc admin user add ALIAS user-$lang \$AWS_SECRET_ACCESS_KEY && mc admin policy attach ALIAS readwrite --user user-$lang"
  report() { ok ctl report @last -o $lang.$1.html --lang $lang; shown $lang.$1.html; }
  rm -rf state; given 0 migrate one: two: --yes; report 1; add 'MinIO[^<]*(--users)'; report 2; add '(--final) (creates and verifies|或割接创建)' --users
  ok remote add $lang --endpoint $minio2 --access-key user-$lang --secret-key env:AWS_SECRET_ACCESS_KEY; ok ls $lang:bkt; prints keep.db
done
echo '{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:Get*","s3:ListBucket"],"Resource":["arn:aws:s3:::*"]}]}' >read.json
execute 'mc admin user add ALIAS USER $AWS_SECRET_ACCESS_KEY && mc admin policy create ALIAS read read.json && mc admin policy attach ALIAS read --user USER'
ok remote add reader --endpoint $minio1 --access-key USER --secret-key env:AWS_SECRET_ACCESS_KEY
node; ok ctl add reader:bkt dst --id j --watch --set watch.interval=1h $D; reaches waiting; awaited 'mc admin' ctl status j $D
run 'echo .*'; run 'mc admin policy create .*'; run 'mc admin policy attach .*'
touch src/z; ok copy src one:bkt; eventually 'test -f dst/z'

## certificates
ok remote add mutual --endpoint $mutual $keys --ca-file $ca; given 1 copy src mutual:bkt --create-bucket; take '--client-cert and --client-key'
ok remote edit mutual ${took% and *} $client_cert ${took#* and } $client_key --keep-credentials; again; ok ls mutual:bkt; prints keep.db
ok remote add proxied --endpoint $mutual $keys --client-cert $client_cert --client-key $client_key --proxy env:proxy
given 1 ls proxied:bkt; take --ca-file; ok remote edit proxied $took $ca --keep-credentials; again; prints keep.db

## damaged and odd objects
servers old new
given '[13]' remote test old:bkt/a.log/ --write; code='[13]' add 'with (--dump headers)'; prints PUT
head -c 20M /dev/zero >src/big; ok copy src old:bkt --set multipart.threshold=8MiB --set multipart.part_size=8MiB
setfattr -x user.checksums .old/bkt/big; echo y | dd of=.old/bkt/big conv=notrunc status=none
given 0 copy old:bkt new:bkt --create-bucket --set multipart.threshold=8MiB --set multipart.part_size=8MiB
echo x | dd of=.new/bkt/big conv=notrunc status=none; code=4 run '(brigade check --verify reread) finds' old:bkt new:bkt; prints big

## an application that takes the copies
servers old
mkdir taken; while :; do mv dst/a.log taken 2>&- || sleep .05; done &
# The large object delays the confirmation of the small one. If the application is too late anyway, try again.
head -c 8M /dev/zero >big
provoke() { fill; s3 -T big $old/bkt/; given '[03]' move old:bkt dst $now --accept-loss all --bandwidth 1M; [[ $out == *--handoff* ]]; }
eventually provoke; rm taken/a.log; add 'use (--handoff)'; holds .old/bkt; eventually 'test -f taken/a.log'
