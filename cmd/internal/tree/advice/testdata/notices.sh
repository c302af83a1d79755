## emails about a migration
node
for lang in en zh; do
  ok ctl add src $lang --id j --set preset=migrate --yes $D; reaches succeeded
  shown notice.$lang.job-done; from $lang/job-done.txt; answer=$'y\ny' run '`(brigade [^`]*)`' $D; prints 'safe to switch'
  shown notice.$lang.cutover; from $lang/cutover.txt; run '`(brigade [^`]*)`' $D; prints succeeded
  ok ctl rm j $D
done
