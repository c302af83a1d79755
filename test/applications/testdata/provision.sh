# Creates an application's bucket at the old server, and a key that can access only that bucket.
set -euo pipefail
exec >/dev/null

mc mb "old_admin/$BUCKET"
if $VERSIONED; then
  mc version enable "old_admin/$BUCKET"
  mc ilm rule add --noncurrent-expire-days 30 "old_admin/$BUCKET"
fi
if $PUBLIC; then
  mc anonymous set download "old_admin/$BUCKET"
fi

cat >"$APP.json" <<END
{"Version": "2012-10-17", "Statement": [
  {"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::$BUCKET", "arn:aws:s3:::$BUCKET/*"]}]}
END
mc admin policy create old_admin "$APP" "$APP.json"

case $KEY_KIND in
  user)
    mc admin user add old_admin "$ACCESS_KEY" "$SECRET_KEY"
    mc admin policy attach old_admin "$APP" --user "$ACCESS_KEY"
    ;;
  member-of-group)
    mc admin user add old_admin "$ACCESS_KEY" "$SECRET_KEY"
    mc admin group add old_admin "$APP-group" "$ACCESS_KEY"
    mc admin policy attach old_admin "$APP" --group "$APP-group"
    ;;
  key-of-user)
    mc admin user add old_admin "$APP-owner" "owner-$SECRET_KEY"
    mc admin policy attach old_admin "$APP" --user "$APP-owner"
    mc admin user svcacct add old_admin "$APP-owner" --access-key "$ACCESS_KEY" --secret-key "$SECRET_KEY"
    ;;
  key-of-root)
    mc admin user svcacct add old_admin "$OLD_ACCESS_KEY" --access-key "$ACCESS_KEY" --secret-key "$SECRET_KEY" --policy "$APP.json"
    ;;
  *)
    echo "unknown kind of key: $KEY_KIND" >&2
    exit 2
    ;;
esac
