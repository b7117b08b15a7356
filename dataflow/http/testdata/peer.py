"""Verifies the request on standard input with standardwebhooks, and sends a signed one with requests."""
import datetime, json, sys

import requests
from standardwebhooks import Webhook

key, url = sys.argv[1:]
hook, got = Webhook(key), json.load(sys.stdin)
body = json.dumps(hook.verify(got["Body"], {k: v[0] for k, v in got["Header"].items()}), ensure_ascii=False).encode()

now = datetime.datetime.now(datetime.timezone.utc)
answer = requests.post(url, data=body, headers={
    "webhook-id": "msg_1", "webhook-timestamp": str(int(now.timestamp())),
    "webhook-signature": hook.sign("msg_1", now, body)})
assert answer.status_code == 202, answer.text
assert requests.post(url, json={}).status_code == 401
