# s3fs holds a copy of a tree. It keeps modes, owners and times in the metadata of objects, and those
# of directories in folder objects.

# SeaweedFS stores no metadata for folder objects. If the report says so, the directories must still
# exist, but their times, modes and owners may differ, and setting them may fail.
lacks_folder_metadata() { [[ $PRODUCT == SeaweedFS && ,$LEFTOVERS, == *,object.metadata,* ]]; }

connect() {
  if [[ -v daemon ]]; then
    umount mount
    wait "$daemon"
  fi
  mkdir -p mount
  (umask 077 && echo "$ACCESS_KEY:$SECRET_KEY" >password)
  s3fs "$BUCKET" mount -f -o "passwd_file=password,url=$ENDPOINT,endpoint=$REGION,use_path_request_style" &
  daemon=$!
  await "$daemon" mountpoint -q mount
}

create() {
  random_file 'tree/private/résumé 1+1.txt' 1000
  random_file tree/old/data 1000
  mkdir tree/empty tree/old/empty
  ln -s data tree/old/link
  touch tree/private/nothing
}

write() {
  rm -rf tree/round-* tree/link-*
  random_file "tree/round-$ROUND/data" 20000
  ln -s "round-$ROUND/data" "tree/link-$ROUND"
  echo "round $ROUND" >>tree/journal
  chown "$((1000 + ROUND))" tree/private tree/private/nothing # This changes only metadata.
  if $COPIED; then
    chmod 700 tree/private
    rm -rf tree/old
  fi
  # Exit code 23 means a partial transfer. The next check shows whether anything else is missing.
  rsync -a --delete tree mount/ || { (($? == 23)) && lacks_folder_metadata; } || false
}

check() {
  connect # A new mount has no cache.
  rsync -anci --delete tree mount/ >differences
  if lacks_folder_metadata; then
    sed -i '/^\.d/d' differences
  fi
  forbid . differences
}
