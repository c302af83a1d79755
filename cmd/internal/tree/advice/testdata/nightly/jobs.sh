## blocked cutovers
node
migration() { JOB=$1; fresh; ok ctl add src $1 --id $1 --set preset=migrate --set retries=0 --yes $D "${@:2}"; reaches succeeded; }
migration a --set delete.mode=off; touch src/z; mkdir a/z; touch a/z/y; given 3 ctl cutover a --step stopped $D
from cutover_wait.go; run 'see (brigade ctl errors [^,]*), fix'; prints z; rm -r a/z; again; holds a $all z
migration b --max-delete 1%; rm src/a.log; sleep 3; given 3 ctl cutover b --step stopped $D; from cutover_wait.go; run 'see (brigade ctl status [^,]*), fix'; prints delete.max
migration c --set versions=current --set compare=mtime; echo A.LOG >c/a.log; touch -r src/a.log c/a.log; given 4 ctl cutover c --step stopped $D
from cutover_wait.go; run 'see (brigade ctl report [^;]*)'; prints a.log
migration d --set delete.strict=true; rm src/a.log; sleep 3; ok ctl run d $D; reaches failed; given 0 ctl status d $D
run 'brigade ctl edit [^,]*'; from jobstatus/migration.go; run 'brigade ctl run [^,]*'; reaches succeeded; holds d keep.db sub/b.log
migration e --stop-after objects=4; touch src/{1..6}; given 1 ctl cutover e --step stopped $D
from remedy.go; run '^  (brigade ctl continue .*)'; run '^  (brigade ctl cutover .*)'; holds e {1..6} $all

## watching jobs
node
ok ctl add src dst --id j --watch --set "window=$(date -ud '3 days' +%a) 01:00-02:00 UTC" $D
awaited 'change the window' ctl cutover j --step wait --timeout 2s $D
from cutover_wait.go; run 'window with (brigade ctl edit [^;]*)' --set window=off; ok ctl cutover j --step wait $D; holds dst $all
ok ctl cutover j --step stopped $D; echo application >dst/a.log; echo late >src/a.log; code='[01]' ok ctl run j $D; awaited 'step abort' ctl status j $D
from remedy.go; run 'brigade ctl cutover .*abort --yes'; eventually 'cmp -s src/a.log dst/a.log'
JOB=k; ok ctl add src k --id k --set watch.source=webhook --delete --set delete.max=1 --set delete.max_share=100% --yes $D; ok ctl cutover k --step wait $D
rm src/{a.log,keep.db}; sleep 3; printf '%s\n' a.log keep.db >list; ok ctl changes k - $D <list; awaited 'max_share with' ctl status k $D
from render/watch.go; run 'max_share with: (.*)' --set delete.max=10; eventually '[[ ! -e k/a.log && ! -e k/keep.db ]]'; holds k sub/b.log

## settings before the switch
servers old new
s3 -X PUT "$old/bkt?policy=" -d '{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::bkt/*"}]}'
node; ok ctl add old:bkt new:bkt --id j --create-bucket --set buckets.settings=policy --set watch.source=webhook --yes $D
given 0 ctl cutover j $D --step=wait; swap 'with (--strict), they' --step stopped; curl -sf $new/bkt/a.log | cmp - src/a.log

## converged jobs
node
ok ctl add src dst --id j --set schedule.until_settled=true --set retries=0 $D; awaited 'For the final pass' ctl status j $D
touch src/y; from ctl/status.go; run 'then run: (.*)'; reaches succeeded; holds dst $all y
touch src/z; mkdir -p dst/z/x; ok ctl run j $D; awaited 'fix that first' ctl status j $D
rm -r dst/z; from ctl/status.go; run 'first with: (.*)'; reaches succeeded; holds dst $all y z

## blocked jobs
servers old
node
ok node drain $D; ok ctl add old:bkt old:copy --create-bucket --yes --id j $D; awaited 'shows the nodes' ctl status j --json $D
run '(brigade ctl status --machine) shows' $D; prints drain; ok node undrain $D; reaches succeeded
JOB=m; ok ctl add src m --id m --stop-after objects=2 $D; awaited 'job with ctl continue' ctl status m $D
ok ctl edit m --set stop_after.objects=10 $D; take 'job with (ctl continue)'; ok $took m $D; reaches succeeded; holds m $all
JOB=k; mkdir .ssh; echo example >.ssh/config; ok ctl add .ssh k --id k $D; awaited 'login credentials' ctl status k $D
run 'with (brigade import)' .ssh k; holds k config

## lost segments
node; echo a.log >list; ok ctl add src dst --id j $D; reaches succeeded
ok ctl add src k --id k --files-from list $D; JOB=k reaches succeeded; halt; ls data; find data/spool -type f -delete; node
given '*' ctl report j $D; run 'brigade ctl run [^,]*JOB'; reaches succeeded; again --json; prints keep.db
JOB=k FILE=list; rm k/a.log; ok ctl redo k $D; awaited 'upload the list' ctl status k $D
run 'brigade ctl edit [^(]*FILE'; run 'then run (brigade .*JOB)'; reaches succeeded; holds k a.log

## callers of the API
servers old tls
node --http $FREE1; ok ctl token add admin --role admin --out token $D; token=$(<token)
post() { advice=$(curl -s -H "Authorization: Bearer $token" -H Content-Type:application/yaml --data-binary "$2" http://$FREE1/v1/$1); }
job() { JOB=$1; echo "{id: $1, destination: {url: $PWD/$1}, $2}" >$1.yaml; post jobs @$1.yaml; }
echo a.log >list; job j "source: {url: $PWD/src}, filter: {keys_from: list}"; take 'uploaded by (ctl add)'; ok $took j.yaml $D; reaches succeeded; holds j a.log
ok ctl remote add far --endpoint $old $keys $D; job k 'source: {url: "fra:bkt"}'; run 'brigade ctl remote list' $D; prints far
job k 'source: {url: "far:bkt"}'; reaches succeeded
advice=$(curl -s -H "Authorization: Bearer $token" -H Content-Type:application/json -d '{"step":"stopped"}' http://$FREE1/v1/jobs/k/cutover)
from handlers_cutover.go; run 'brigade ctl edit k --set watch=true' $D; ok ctl cutover k --step wait $D
JOB=w; ok ctl add far:bkt w --id w --set watch.source=webhook $D; ok ctl cutover w --step wait $D; s3 -T src/a.log $old/bkt/z
event() { advice=$(curl -s -H Content-Type:application/json "http://$FREE1/v1/jobs/w/events?token=$1" \
  -d '{"Records":[{"eventName":"ObjectCreated:Put","s3":{"bucket":{"name":"bkt"},"object":{"key":"z"}}}]}'); }
event $token; NAME=sender run 'brigade ctl token add .*JOB' --out sender $D; event $(<sender); eventually 'test -f w/z'
ok ctl remote add safe --endpoint $tls $keys --ca-file $certificate $D; printf %032d 1 >key
job c "source: {url: 'safe:bkt', sse_c_key: 'file:$PWD/key'}"; run 'with (brigade ctl add)' c.yaml --yes $D; prints submitted; reaches 'paused|failed'
sed -i "s/, sse_c_key[^}]*//" c.yaml; given 2 ctl edit c $D -f c.yaml; undo 2; add 'first with (--set .*)'; again -f c.yaml; ok ctl look c $D; omits sse_c_key
sign_in() { advice=$(curl -s -H Accept:text/html -c cookies -H "Origin: http://$FREE1" -d code=$1 http://$FREE1/session); }
sign_in used; run 'Run (brigade ctl open) to get' $D; link=${out%%$'\n'*}; sign_in ${link##*[=#]}
advice=$(curl -s -H Accept:text/html -b cookies http://$FREE1/jobs/j/reports); curl -sf -H Accept:text/html -b cookies -OJ http://$FREE1/jobs/j/report.html
from site/reports.html; run 'brigade verify-report [^<]*'; prints signed

## repairing a list of URLs
servers old
s3 -X PUT "$old/bkt?policy=" -d '{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::bkt/*"}]}'
node; printf '%s\n' $old/bkt/{a.log,keep.db} >urls; ok copy urllist:urls dst; echo damaged >dst/bkt/a.log
ok ctl add urllist:urls dst --id j --type verify $D; reaches failed; given 0 ctl report j $D; run 'URL list from (.*)'; echo "$out" >bad
take '--set compare=always'; JOB=k; ok ctl add urllist:bad dst --id k $took --yes $D; reaches succeeded; cmp src/a.log dst/bkt/a.log

## a missing mount
isolate; mkdir disk dst; mount -t tmpfs disk disk; mount --bind disk dst
node; ok ctl add src dst --id j --stop-after objects=2 $D; reaches paused; ok ctl edit j --set stop_after.objects=10 $D
halt; umount dst; node; ok ctl continue j $D; awaited 'original directory' ctl status j $D
mount --bind disk dst; take '\((ctl continue)\)'; ok $took j $D; reaches succeeded; holds disk $all
