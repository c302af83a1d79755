# Brigade job file, converted from http.cfg (ossimport).
id: "local_test"
source:
  url: "urllist:/data/http.list?columns=1,2"
destination:
  url: "oss://archive/web/?endpoint=http://oss-cn-hangzhou-internal.aliyuncs.com"
  access_key: env:BRIGADE_DST_ACCESS_KEY # from destAccessKey, line 10; use --secrets to include the value
  secret_key: env:BRIGADE_DST_SECRET_KEY # from destSecretKey, line 11; use --secrets to include the value
filter:
  # httpListFilePath: URLs that return 404 or 410 are listed, but do not fail the job
  keys_required: false
task:
  objects: 10000
  bytes: 1000000000
multipart:
  threshold: "150MiB"
  # multipartUploadPartSize: the part size is increased for objects that would need more than 10,000 parts
  part_size: "50MiB"
