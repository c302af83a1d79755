# Brigade job file, converted from qiniufile.cfg (osstransfer).
# line 8: src-prefix: is treated as the directory 2019/, as in osstransfer; other keys with the same prefix are not copied
id: "photos-qiniufile"
source:
  url: "kodo://photos/2019/?domain=http://photos.example.com"
  access_key: env:BRIGADE_SRC_ACCESS_KEY # from src-accesskey, line 4; use --secrets to include the value
  secret_key: env:BRIGADE_SRC_SECRET_KEY # from src-secretkey, line 5; use --secrets to include the value
destination:
  url: "s3://archive/photos/?endpoint=https://s3.cn-north-1.jdcloud-oss.com"
  access_key: env:BRIGADE_DST_ACCESS_KEY # from des-accesskey, line 9; use --secrets to include the value
  secret_key: env:BRIGADE_DST_SECRET_KEY # from des-secretkey, line 10; use --secrets to include the value
# check-mode: brigade ctl export --format osstransfer writes the MD5 list
record_md5: true
