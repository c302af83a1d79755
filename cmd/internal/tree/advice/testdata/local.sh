## arguments
given 2 copy src; run 'use (.*), or'; holds dst $all; run 'brigade ls' src; prints keep.db
given 2 import file://$PWD/src; add '--type list'; prints keep.db
given 1 cat src; run 'use (.*)' src; prints keep.db
given 1 rm src/sub; answer=y add 'add (-r)'; holds src a.log keep.db
for verb in copy move; do
  [[ $verb == move ]] && soon=$now
  fresh; given 0 $verb src/a.log dst/b.log --dry-run; from copy.go; run 'or use (.*)' src/a.log dst/b.log $soon; holds dst b.log
  fresh; given 2 ${verb}to src/a.log dst/; from rename.go; run 'or use (.*)' src/a.log dst/ $soon; holds dst a.log
  fresh; given 1 ${verb}to src dst; run 'use (.*), or' src dst $soon; holds dst $all
done
fresh; given 1 copyto src/a.log dst/b --set preserve.hard_links=true; run 'use (.*)' src/a.log dst --set preserve.hard_links=true; holds dst a.log
for line in 'check src dst --set type=copy' 'move src dst --set move.enabled=false'; do
  fresh; given 2 $line; run 'use (brigade [a-z]+)' ${line#* }; holds dst $all; holds src $all
done
given 2 migrate src dst --set type=verify; run 'brigade import' src dst --set type=verify; prints 'no differences'
fresh; echo a.log >list; given 2 sync src dst --set filter.keys_from=list; run 'use (brigade copy)' "${typed[@]:1}"; holds dst a.log
echo '{source: {url: src}, destination: {url: dst}, delete: {mode: "off"}}' >job.yaml
extra; given 0 sync job.yaml; add --delete --set delete.max_share=100%; holds dst $all
fresh; given 2 submit; JOBFILE=job.yaml run 'brigade import JOBFILE'; holds dst $all
given '[12]' ls src --log-level debug --log-file=src/a.log/x; swap 'check (--log-file)' log; test -f log

## snapshots
mkdir -p src/sub/.snapshot/daily.0; echo old >src/sub/.snapshot/daily.0/b.log
given 0 copy src dst; test -f dst/sub/.snapshot/daily.0/b.log; rm -r dst; add "add (--exclude '.snapshot/')"; holds dst $all

## a migration names its special files
mkfifo src/sub/fifo; item='1 object was left out by a filter or another rule: sub/fifo .pipe.'
ok migrate src dst --yes; prints '  sub/fifo'
ok migrate src dst --yes --final -o m.html; prints "$item"
ok verify-report m.html; prints "$item"; grep -q 'sub/fifo (pipe)' m.html

## a migration that finds copies in place
cp -a src dst; ok migrate src dst --yes --final --set migration.check=false -o m.html
given 0 verify-report m.html; run 'both sides with (brigade check)' src dst

## special files
ln -s a.log src/link; mkdir src/empty
given 0 copy src dst; add 'use (--links)'; test -L dst/link; add --empty-dirs; test -d dst/empty
rm -r dst; add --links=follow; test -f dst/link -a ! -L dst/link
rm -r dst; given 2 copy src dst --links --copy-links; undo 2; add 'use (--links)'; test -L dst/link
rm -r dst; given 2 copy src dst --links follow; undo 2; add --links=follow; test -f dst/link -a ! -L dst/link
rm -r dst; echo link >list; given 3 copy src dst --files-from list; add 'needs (--links)'; holds dst link
fresh; ln src/a.log src/link; ok copy src dst; given 0 ctl report @last; from ctl/report.go; run 'brigade ctl report .*--lost'; prints 'hard link'
given 0 copy src dst --json; from jobstatus/verdict.go; run '(brigade ctl report [^"]*--lost)'; prints 'hard link'
answer=y given 0 copy src other; from localcmd/console.go; run 'details, run (.*)'; prints 'hard links'
add '--set preserve.hard_links=true'; test other/a.log -ef other/link
answer=y given 0 ctl report @last; from ctl/report.go; answer=y run 'details, run (.*)'; prints 'all records'

## checks and failures
state=(--state-dir "it's here")
extra; echo A.LOG >dst/a.log; touch dst/mine
given 4 check src dst --exclude mine "${state[@]}"
from diagnose.go; run 'brigade ctl errors .*'; prints a.log
from hints.go; run 'brigade ctl why .*'; prints a.log
from check.go; code=4 run '^  (brigade .*--repair)'; cmp src/a.log dst/a.log
answer=y run 'brigade sync' src dst --exclude mine; holds dst a.log keep.db mine sub/b.log
copied; touch src/-x; given 4 check src dst --state-dir s; from hints.go; run 'brigade ctl why .*'; prints 'key +-x'
rm -rf state; given 1 ctl report @last; add --state-dir s; prints -x
given 0 ctl report @last --state-dir s; take 'brigade check with.*(--repair)'; ok check src dst $took; test -f dst/-x
given 1 ctl destinations release x --yes --state-dir s; from record.go; run '; (.*) lists them'; prints destination
copied; echo A.LOG >dst/a.log; touch -r src/a.log dst/a.log
given 0 check src dst --verify size; from report_matches.go; code=4 add '--verify [a-z]+'; prints a.log

## saved state
ok copy src dst --id j; given '[12]' copy src other --id j; add --restart; holds other $all
rm -r dst; XDG_STATE_HOME=$PWD/src/a.log; given '[12]' copy src dst; add --state-dir s; holds dst $all
rm -r dst; XDG_STATE_HOME= HOME= given '[12]' copy src dst; from localrun/state.go; XDG_STATE_HOME= HOME= add --state-dir s; holds dst $all
XDG_STATE_HOME=$PWD/state
fresh; code='*' ok copy src dst --stop-after objects=1; given 0 copy src dst --since 1d --dry-run; swap --restart; holds dst a.log
fresh; ok copy src dst --id j; find state/brigade/jobs/j -type f -exec sh -c 'for f; do yes | head -c 9000 >"$f"; done' sh {} +
rm dst/a.log; given 1 copy src dst --id j; add --restart; holds dst $all
fresh; ok move src dst $now; given '*' check src dst --verify=reread; swap '--verify checksum'; prints 3
fresh; given 0 plan src dst; from plantext.go; add --rate 1MB; prints 'bandwidth: 1.0 MB/s'

## confirmations
# Standard error is a terminal, but there is no keyboard.
deaf() { code=1 execute "script -qec $(quote "setsid -w ${PROGRAM@Q} $* </dev/null") /dev/null"; typed=("$@") advice=$out; }
deaf move src dst $now; add --yes; holds src
extra; deaf sync src dst --set delete.max_share=100%; add --yes; holds dst $all; fresh
answer=n given 1 move src dst; add --dry-run; prints a.log; holds src $all
synced='diff -r src dst &>.diff'
answer=n given 1 sync src dst --watch; stop=$synced code='*' run 'brigade copy --watch' src dst; holds dst $all
extra; given 2 sync src dst --watch --set delete.max_share=100%; add --dry-run; prints extra; stop=$synced code='*' add --yes; holds dst $all
fresh; stop='[[ -e dst/a.log ]] && grep -q "in sync" .out && rm -f src/a.log && grep -q "a higher" .out' given '*' sync src dst --watch --yes
stop=$synced code='*' add 'a higher (--max-delete)' 5; holds dst keep.db sub/b.log
fresh; given 2 check src dst --repair --set watch=true; stop=$synced code='*' run 'run (.*)' src dst; holds dst $all
fresh; given 2 copy src dst --watch --min-age 1h; stop=$synced code='*' add '--set .*=1h'; holds dst $all
fresh; given 0 copy src dst --set schedule.every=1h; rm -r dst; stop=$synced code='*' add --follow; holds dst $all
fresh; given 0 copy src dst --settle; touch src/z; take 'without --settle'; undo; again; holds dst $all z

## migrations
synced='diff -r src dst &>.diff'
given 2 migrate src dst --yes --strict=false; stop=$synced code='*' add --watch; holds dst $all
fresh; given 2 migrate src dst --yes --set=schedule.every=1h; stop=$synced code='*' swap --watch; holds dst $all
fresh; given 2 migrate src dst --yes --watch --final; take 'terminal, (--watch)'; undo; answer=$'y\ny\ny' again; prints 'safe to switch'
fresh; given 2 migrate src dst --yes -o report.html; add --final; test -s report.html
given '[12]' migrate src dst --yes --watch; swap 'use (--final)'; prints 'safe to switch'
fresh; given 0 migrate src dst --yes; add 'finish with (--final)'; prints 'safe to switch'
fresh; given 2 migrate src dst --final; add --yes; holds dst $all
extra; given 0 migrate src dst --yes --dry-run; swap 'add (--max-delete [0-9]+)'; holds dst $all

## buckets
servers old new
given 1 copy src new:one; add --create-bucket; holds .new/one $all
for line in old: "s3://?endpoint=$old"; do fresh; given 2 copy $line dst; add --all-buckets; holds dst/bkt $all; done
fresh; given 2 copy old: dst --set buckets.include=bkt; add --all-buckets; holds dst/bkt $all
touch dst/bkt/x; sleep 3; answer=y given '[12]' sync old: dst --all-buckets --set delete.max_share=100%; add --dry-run; test -f dst/bkt/x
answer=n add --yes; holds dst/bkt $all
given 2 import old: --all-buckets --type list; run 'brigade ls' old:; prints '^bkt$'
fresh; given 1 copy old:bkt dst --at=2021-01-01; take 'without --at'; undo; again; holds dst $all
fresh; echo a.log >list; s3 -T list $old/bkt/; ok copy old:bkt dst --files-from=old:bkt/list; holds dst a.log
fresh; { echo a.log; seq -f '# %0200.0f' 340000; } | gzip -1 >long.gz
given 2 copy old:bkt dst --files-from=long.gz; FILE=long.gz swap '--set .*'; holds dst a.log
fresh; given 0 plan old:bkt dst; add 'use (--rate)' 1MB; prints 'bandwidth: 1.0 MB/s'; add --concurrency 1; prints 'up to 1,'
s3 -X PUT -H x-amz-bucket-object-lock-enabled:true $old/locked; s3 -T src/a.log $old/locked/
s3 -X PUT "$old/bkt?policy=" -d '{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::bkt/*"}]}'
ok copy src old:locked --lock-mode compliance --lock-until $(date -ud tomorrow +%FT%TZ) --yes
given 2 migrate old: new: --state-dir s; add 'add (--yes)'; holds .new/locked $all
advice=$out; from localcmd/console.go; run 'brigade ctl buckets .*'; prints locked
add 'wait for (--final)' --yes; curl -sf $new/bkt/a.log | cmp - src/a.log
given 1 ctl export @last out --format ossimport --state-dir s; from export.go; FILE=r.csv run 'use (.*) instead'; grep -q a.log r.csv
given '*' migrate old:bkt new:one --yes --final; from migrate_settings.go; run '^  (brigade .*=configure)'; curl -sf $new/one/a.log | cmp - src/a.log

## reports
ok copy src dst --id j
given 2 ctl report j --format csv; add --output r; grep -q a.log r
given 2 ctl report j --lang zh; add --output r.html; grep -q 'lang=' r.html
given 2 ctl report j -o r2; add --format csv; grep -q a.log r2
given 0 ctl report j -o r.jsonl; [[ $out =~ \ ([0-9a-f]{32})([^0-9a-f]|$) ]]; key=${BASH_REMATCH[1]}
run 'brigade verify-report' r.jsonl; prints signed
given 0 verify-report r.jsonl; add --key $key; prints 'which matches'
given '[1-4]' verify-report src/a.log; run 'brigade ctl report -o' r.csv j; ok verify-report r.csv
given 2 ctl why j; KEY=a.log run 'use (.*), or'; prints copied
fresh; ok migrate src dst --id j --yes; ok ctl report j -o m.html
given '*' verify-report m.html; run 'brigade migrate --final' src dst --id j --yes -o final.html; ok verify-report final.html; omits 'not yet'
shown final.html; from page_migration.html; run 'brigade verify-report' final.html; prints signed
shown r.html; from report/page.html; run 'brigade verify-report' r.html; prints signed

## remotes
servers old tls
new="--endpoint $old $keys"
works() { ok ls $1:bkt; prints keep.db; }
for line in 'remote show xx' 'ls old：bkt'; do given '[12]' $line; run 'brigade remote list'; prints old; done
n=0
for line in config 'ls src --s3-v2-auth' 'ctl add job.yaml --endpoint-url=x'; do
  given 2 $line; run 'brigade remote add' r$((++n)) $new; works r$n
done
given '[12]' remote add old $new; add --replace; works old
given 2 remote add half --endpoint $old --access-key advice; add --secret-key env:AWS_SECRET_ACCESS_KEY; works half
ok remote add moved --endpoint http://$FREE1 $keys; given '[12]' remote edit moved --endpoint $old; add --keep-credentials; works moved
ok remote add proxied $new --proxy http://$FREE1; given '[13]' remote test proxied; take '--proxy none'; ok remote edit proxied $took --keep-credentials
works proxied
ok remote add nokeys --endpoint $old; AWS_ACCESS_KEY_ID= given '[13]' remote test nokeys:bkt; take '--access-key and --secret-key'
ok remote edit nokeys $keys; works nokeys
given 0 remote test old:bkt; add --write; omits 'add --write'
given 0 remote test old:bkt/none/; add 'or add (--write)'; omits 'no object to read'
given '[12]' remote test old:bkt --full; code='[03]' add --yes; prints multipart; holds .old/bkt $all
given 1 ls tls:; take '--fingerprint sha256:[0-9a-f]+'; ok remote edit tls $took --keep-credentials; ok ls tls:; pin=${took#* }
take --ca-file; ok remote add ca --endpoint $tls $keys $took $certificate; ok ls ca:
ok remote edit tls --fingerprint $(printf %064d 1) --keep-credentials; given 1 ls tls:; take --fingerprint
ok remote edit tls $took $pin --keep-credentials; ok ls tls:
given 1 ls :s3,env_auth,endpoint=$tls: --no-check-certificate; prints 'still checked'
ok ls :s3,env_auth,endpoint=$tls: --ca-cert $certificate; ok s3 ls --endpoint-url $tls --ca-bundle $certificate
rm -r config; given 0 remote list; run 'brigade remote add' old $new; works old
echo "$AWS_SECRET_ACCESS_KEY" | ok remote add stored --endpoint $old --access-key advice --secret-key -
find config -type f ! -name '*key*' -exec sed -i "s|$old|http://$FREE1|" {} +
given '[12]' ls stored:bkt; run 'brigade remote add --replace' stored $new; works stored

## imported remotes
servers old tls
works() { ok ls $1:bkt; prints keep.db; }
mkdir .mc; echo '{"version":"10","aliases":{"mm":{"url":"'$old'","accessKey":"advice","secretKey":"never-print-this","api":"s3v4","path":"auto"}}}' >.mc/config.json
given 2 mirror mm/bkt ./dst; FILE=.mc/config.json NAME=mm run 'with (.*), or'; again; holds dst $all
rm -r config; given 2 mirror mm/bkt ./dst --config-dir=.mc; run 'brigade remote import --mc' .mc/config.json mm; works mm
rm -r config; given 2 remote import; add --mc .mc/config.json mm; works mm
section() { printf '%s\n' "[$1]" 'type = s3' 'provider = Minio' "endpoint = $2" 'access_key_id = advice' 'secret_access_key = never-print-this' "${@:3}" >rclone.conf; }
section aa $old; given 2 ls aa:bkt --password-command=x; run 'brigade remote import' --rclone - aa <rclone.conf; works aa
section bb $old 'directory_markers = true'; given '*' remote import --rclone rclone.conf bb; mkdir src/empty; run 'brigade copy --empty-dirs' src bb:bkt
test -d .old/bkt/empty
section cc $tls 'global.no_check_certificate = true'; given '*' remote import --rclone rclone.conf cc; NAME=cc FILE=$certificate run 'brigade remote edit .*FILE'; ok ls cc:
section dd http://$FREE1 'use_dual_stack = true'; given '*' remote import --rclone rclone.conf dd; NAME=dd URL=$old run 'brigade remote edit .*'; works dd
printf '%s\n' '[ee]' 'type = b2' 'account = advice' 'key = never-print-this' >rclone.conf
given 2 remote import --rclone rclone.conf ee; URL=$old add '--endpoint URL'; works ee; RCLONE_CONFIG=rclone.conf ok ls ee:bkt --patterns rclone
printf '[sw]\ntype = swift\n' >rclone.conf; given 2 remote import --rclone rclone.conf sw; run 'brigade remote add' sw --endpoint $old $keys; works sw
section ff $old 'session_token = env:x'; given '*' remote import --rclone rclone.conf ff; run 'brigade remote add' ff --endpoint $old $keys; works ff
ok remote add gg --endpoint http://$FREE1 $keys; section gg $old; RCLONE_CONFIG=rclone.conf given 2 rm gg:bkt/a.log; add 'add (--config [^ ]+)'
holds .old/bkt keep.db sub/b.log
sed -i "s|$old|https://s3.amazonaws.com|" .mc/config.json; given 0 remote import --mc .mc/config.json mm --replace
from mc.go; REGION=eu-west-1 run 'with (brigade .*)'; ok remote show mm; prints eu-west-1
printf '[Credentials]\nendpoint=%s\naccessKeyID=advice\naccessKeySecret=never-print-this\n' $FREE1 >ossutil
given 0 remote import --ossutil ossutil default; from ossutil.go; HOST=$FREE1 run 'run (brigade .*)'; ok remote list; prints https://$FREE1
echo RCLONE_ENCRYPT_V0: >sealed; given '[12]' remote import --rclone sealed hh; section hh $old; NAME=hh run '\| (.*)' <rclone.conf; works hh
head -c 32 /dev/zero | tr '\0' k >key
encrypts() { prints Customer-Algorithm; }
given 2 copy src cc:one --create-bucket --dump headers --s3-sse-customer-key=x; code='*' swap --dst-sse-c-key file:key; encrypts
section ii $tls 'sse_customer_key = x'; given '[12]' remote import --rclone rclone.conf ii; take --dst-sse-c-key
code='*' ok copy src cc:one/2 --dump headers $took file:key; encrypts
given 2 s3 cp src/a.log cc:one/3 --dump headers --sse-c; code='*' add 'add (--sse-c-key)' fileb://key; encrypts

## permissions
servers old
ok remote add guest --endpoint $old --access-key env:GUEST --secret-key env:GUEST_SECRET
allow() { s3 -X PUT "$old/bkt?policy=" -d '{"Statement":[{"Effect":"Allow","Principal":{"AWS":["'$GUEST'"]},"Action":['$1'],"Resource":["arn:aws:s3:::bkt","arn:aws:s3:::bkt/*"]}]}'; }
allow '"s3:GetObject"'; echo a.log >list; given 1 copy guest:bkt dst; add --files-from list; holds dst a.log
allow '"s3:GetObject","s3:ListBucket"'; s3 -X PUT $old/copy
given 1 copy guest:bkt old:copy --versions=all; swap '--versions current'; holds .old/copy $all
given 1 copy guest:bkt old:made --create-bucket --versions all; run 'run this command: (.*)'; holds .old/made $all
allow '"s3:PutObject"'; given 1 copy src guest:bkt/up; add '--set compare=always'; holds .old/bkt/up $all
s3 -T src/a.log -H x-amz-tagging:k=v $old/bkt/tagged/; fresh
given 3 move old:bkt/tagged dst $now; from access.go; add '--accept-loss [a-z_,]+'; holds .old/bkt/tagged; holds dst a.log
ok remote add nowhere --endpoint http://$FREE1 $keys; given '[13]' remote test nowhere; take --proxy
ok remote edit nowhere $took http://$FREE2 --keep-credentials; given '[13]' remote test nowhere; prints 'proxy is running at'

## files of other tools
old() { printf '%s\n' jobName=j srcType=local srcPrefix=$PWD/src/ destDomain=http://$FREE1 destBucket=bkt destAccessKey=id destSecretKey=shown "$@" >job.cfg; }
here="--set destination.url=$PWD/dst"
old; given 0 convert job.cfg; omits shown; add --secrets; prints shown
copied; echo A.LOG >dst/a.log; old isSkipExistFile=true; given 0 import job.cfg $here --dry-run; swap '--set compare=size'; grep -q A dst/a.log
copied; touch src/z; old jobType=audit lastModify=1; given 4 import job.cfg $here; TIME=2021-01-01 add '--set verify_until=TIME'
fresh; old isIncremental=true incrementalModeInterval=3600; given 0 import job.cfg $here --dry-run
stop='diff -r src dst &>.diff' code='*' swap 'unless you use (--follow)'; holds dst $all
printf '%s\n' javaHeapMaxSize=2g workerTaskThreadNum=7 workingDir=/x >sys.properties
fresh; old; given 0 import job.cfg $here --dry-run; swap --concurrency 7; holds dst $all
given 0 convert sys.properties; fresh; run 'brigade import --memory' 64M src dst; holds dst $all
run 'brigade node start --data' $PWD/x --print-config; prints "data: .*/x"
printf '127.0.0.%s\n' 1 2 3 >workers; given 0 convert workers; run 'brigade keygen' key; test -s key
transfer() { printf '%s\n' job-ID=t job-type=transfer src-filetype=diskfile src-absolutepath=$PWD/src des-{accesskey=id,secretkey=x,endpoint=http://$FREE1,bucketName=bkt} "$@" >t.cfg; }
fresh; JOB=t FILE=r.csv; transfer check-time=future; given 0 import t.cfg $here; run 'run (.*), then'; run 'then (.*)'; prints 3
fresh; transfer check-mode=md5; ok import t.cfg $here; given 0 convert t.cfg; run 'brigade ctl export --format osstransfer' t lists
grep -rq $(md5sum <src/a.log | cut -c-32) lists

## unusual locations
servers old
given 2 ls "typed,secret_access_key=never-print-this:bkt"; run 'brigade remote add' typed --endpoint $old $keys; ok ls typed:bkt; prints keep.db
ok remote add proxied --endpoint $old $keys --proxy http://$FREE1; given 1 copy proxied:bkt dst --patience 0s; take --proxy
ok remote edit proxied $took none --keep-credentials; again; holds dst $all
echo x | ok remote add stored --endpoint $old --access-key advice --secret-key -
XDG_CONFIG_HOME=$PWD/other ok remote add stored --endpoint $old --access-key advice --secret-key - <src/a.log
cp $(find other -type f -name '*key*') config/brigade; given '[12]' ls stored:bkt
run 'brigade remote add --replace' stored --endpoint $old $keys; again; prints keep.db
head -c 20M /dev/zero >big; s3 -T big $old/bkt/; given 0 plan old:bkt dst; add 'so use (--rate)' 1MB; prints 'about 2[0-9]s'

## settings of buckets
servers old new
publish() { s3 -X PUT "$old/bkt?policy=" -d '{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::bkt/'$1'"}]}'; }
public() { curl -sf $new/$1/a.log | cmp - src/a.log; }
publish '*'; s3 -X PUT $new/one
given 0 copy old:bkt new:one --set buckets.create=true --set buckets.settings=policy; add '--set buckets.existing=configure'; public one
ok migrate old:bkt new:two --yes; given 0 migrate old:bkt new:two --final --yes; add --dry-run; prints '3 objects'

## waves
ok migrate src dst --include '/sub/**' --final --yes; echo application >dst/sub/b.log; given 4 copy src dst --id plain
from remedy.go; run 'brigade ctl destinations release .*--path .*'; again; diff -r src dst

## rare imports
printf '%s\n' '[az]' 'type = azureblob' 'account = acct' "endpoint = https://$FREE1" 'env_auth = true' >rclone.conf
given 0 remote import --rclone rclone.conf az; from rclone_azure.go; run 'brigade remote edit .*=true'; ok remote show az; prints 'managed_identity.*true'
printf '%s\n' job-ID=t job-type=transfer src-filetype=diskfile src-absolutepath=$PWD/src transfer-error-output=errors \
  des-{accesskey=id,secretkey=x,endpoint=http://$FREE1,bucketName=bkt} >t.cfg
mkdir -p dst/a.log/x; touch dst/a.log/x/y; code=3 ok import t.cfg --set destination.url=$PWD/dst --set retries=0
given 0 convert t.cfg; run '(brigade ctl export --format osstransfer) writes this' t lists; grep -rq a.log lists
