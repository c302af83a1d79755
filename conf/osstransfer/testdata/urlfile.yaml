# Brigade job file, converted from urlfile.cfg (osstransfer).
# line 4: src-prefix: is stripped from each URL; the rest is percent-decoded and used as the key without its query string (osstransfer kept %20 and signatures)
# line 13: sync-since: has no effect on a URL list
id: "photos-urlfile"
source:
  url: "urllist:/data/urls.txt?cut=http%3A%2F%2Fwww.example.com%2F"
destination:
  url: "s3://archive/photos/?endpoint=https://s3.cn-north-1.jdcloud-oss.com"
  access_key: env:BRIGADE_DST_ACCESS_KEY # from des-accesskey, line 6; use --secrets to include the value
  secret_key: env:BRIGADE_DST_SECRET_KEY # from des-secretkey, line 7; use --secrets to include the value
filter:
  # src-file-list: URLs that return 404 or 410 are listed, but do not fail the job
  keys_required: false
# check-mode: brigade ctl export --format osstransfer writes the MD5 list
record_md5: true
