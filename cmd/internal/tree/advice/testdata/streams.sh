## streams
servers old
given 1 rcat old:bkt/a.log </dev/null; cmp .old/bkt/a.log src/a.log; add --allow-empty </dev/null; [[ ! -s .old/bkt/a.log ]]
given 1 rcat old:new/x <src/a.log; add --create-bucket <src/a.log; cmp .old/new/x src/a.log
given 1 rcat old:new/x --expected-size 1TiB --memory 8MiB <src/keep.db; undo 2; add --memory 256MiB <src/keep.db
cmp .old/new/x src/keep.db
echo piped | ok copyto /dev/stdin old:new/x; ok cat old:new/x; prints piped
given 2 copyto - old:new/x --ignore-existing <src/a.log; take 'write the input to a file'
ok copyto src/a.log old:new/x --ignore-existing; ok cat old:new/x; prints piped

## streams and moved objects
servers old
echo new >input
for to in dst old:bkt/moved; do
  fresh; ok move src $to $now --yes --accept-loss all
  for night in 1 2; do ok rcat $to/other <input; done
  given 1 rcat $to/keep.db <input; ok cat $to/keep.db; prints keep.db
done
from moved.go; run 'run (brigade .*)'
for night in 1 2; do again <input; done
ok cat $to/keep.db; prints new; given 1 rcat $to/a.log <input

## nightly dumps
servers old
for to in dst old:bkt/dumps; do
  dump() { echo "night $1" >input; ok rcat $to/db.part <input; }
  for night in 1 2 3; do dump $night; given 0 moveto $to/db.part $to/db.sql $now; done
  prints 'keeps 2 objects \(16 B\)'
  for night in 4 5; do dump $night; if ((night == 4)); then add --overwrite; else again --overwrite; fi; omits replaced; done
  ok cat $to/db.sql; prints 'night 5'
  dump 6; again; prints 'keeps 3 objects \(24 B\)'
done
