# s3cmd publishes a website. It keeps each file's mode, time and MD5 in the object's metadata.

s3cmd() {
  /usr/bin/python3 "$(type -P s3cmd)" --config s3cmd.conf --no-progress "$@" 2>&1 | tee output
  forbid 'WARNING|ERROR' output
}

connect() {
  cat >s3cmd.conf <<END
[default]
host_base = ${ENDPOINT#https://}
host_bucket = ${ENDPOINT#https://}
bucket_location = $REGION
access_key = $ACCESS_KEY
secret_key = $SECRET_KEY
ca_certs_file = $CA_FILE
multipart_chunk_size_mb = 5
use_mime_magic = False
END
}

create() {
  random_file site/video.mp4 5300000 # two parts
  random_file 'site/news & more/a+b.txt' 100
  random_file site/news.html 100 # Some servers list this after the keys in news/.
  chmod 600 site/news.html
}

write() {
  echo "<p>round $ROUND" >site/index.html
  rm -rf site/news
  random_file "site/news/$ROUND.html" 1000
  s3cmd sync --delete-removed --add-header Cache-Control:max-age=60 site/ "s3://$BUCKET/"
}

# attributes DIRECTORY
attributes() { (cd "$1" && find . -type f -exec stat -c '%n %a %Y' {} + | sort); }

check() {
  s3cmd sync --delete-removed site/ "s3://$BUCKET/"
  forbid 'upload|delete|copy' output
  rm -rf downloaded
  mkdir downloaded
  s3cmd sync "s3://$BUCKET/" downloaded/
  diff -r site downloaded
  diff <(attributes site) <(attributes downloaded)
}
