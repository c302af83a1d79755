## emails about a migration
node
for lang in en zh; do
  ok ctl add src $lang --id j --set preset=migrate --yes $D; reaches succeeded
  shown notice.$lang.job-done; from $lang/job-done.txt; answer=$'y\ny' run '`(brigade [^`]*)`' $D; prints 'safe to switch'
  shown notice.$lang.cutover; from $lang/cutover.txt; run '`(brigade [^`]*)`' $D; prints succeeded
  ok ctl rm j $D
done

## emails about rejected keys
servers old
export ACCESS_KEY=$AWS_ACCESS_KEY_ID SECRET_KEY=$AWS_SECRET_ACCESS_KEY EXPIRED=expired-secret INBOX=$inbox
node; ok ctl set webhook.inbox.url=env:INBOX webhook.inbox.private=true $D
rejected() { eventually '[[ -s sent.credential-refused ]]'; shown sent.credential-refused; rm sent.credential-refused; }
resumed() { from $1/credential-refused.txt; run '`(brigade ctl continue[^`]*)`' $D; reaches succeeded; }
ok ctl remote add nas --endpoint $old $keys $D; ok ctl add src nas:bkt/copy/ --id j --yes $D; reaches succeeded
ok ctl redo j --paused $D; rm .old/bkt/copy/a.log
ok ctl remote edit nas --access-key env:ACCESS_KEY --secret-key env:EXPIRED $D; ok ctl continue j $D; rejected
from credentials.go; run '`(brigade ctl remote edit[^`]*)`' $D; resumed en; holds .old/bkt/copy $all
JOB=own; ok ctl set mail.language=zh $D
ok ctl add "s3://bkt/copy/?endpoint=$old" dst --id own --set source.access_key=env:ACCESS_KEY --set source.secret_key=env:EXPIRED --yes $D; rejected
from credentials.go; run '`(brigade ctl edit[^`]*)`' $D; resumed zh; holds dst $all

## emails about a removed node
ok keygen key; node $(ports 1) --cluster-key-file key
second="--data second --name second $(ports 2) --cluster-key-file key --join $FREE2"
for name in {en,zh}.node-{dead,rejoined}; do
  D='--data second' launch ok node start $second; await 'second +[^ ]+ +alive' ctl status --machine $D
  ok node stop --data second; await 'second +[^ ]+ +(stopped|dead)' ctl status --machine $D
  shown notice.$name; from ${name/./\/}.txt; run '`(brigade node rm[^`]*)`' $D; prints removed
done
for lang in en zh; do shown notice.$lang.node-rejoined; run '`(brigade ctl key[^`]*)`' $D; prints 'keygen --add'; done
