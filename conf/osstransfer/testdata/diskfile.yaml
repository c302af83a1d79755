# Brigade job file, converted from diskfile.cfg (osstransfer).
id: "photos-diskfile"
source:
  url: "file:///data/photos/?links=follow"
destination:
  url: "s3://archive/photos/?endpoint=https://s3.cn-north-1.jdcloud-oss.com"
  access_key: env:BRIGADE_DST_ACCESS_KEY # from des-accesskey, line 6; use --secrets to include the value
  secret_key: env:BRIGADE_DST_SECRET_KEY # from des-secretkey, line 7; use --secrets to include the value
filter:
  # src-file-list: the list contains full keys, so Brigade strips the prefix /data/photos/
  keys_from: "/data/files.txt?cut=%2Fdata%2Fphotos%2F"
# check-mode: brigade ctl export --format osstransfer writes the MD5 list
record_md5: true
