"""Signs requests with the library of Stripe or Slack, and expects the URL to accept just those that the library does."""
import json, sys, time

import requests

vendor, url = sys.argv[1:]
known = ["whsec_old", "whsec_new"]

if vendor == "stripe":
    from stripe import SignatureVerificationError, WebhookSignature

    def sign(body, at, keys):
        signatures = [",v1=" + WebhookSignature._compute_signature(f"{at}.{body}", key) for key in keys]
        return {"Stripe-Signature": f"t={at}" + "".join(signatures) + ",v0=00"}

    def verify(body, headers, key):
        try:
            return WebhookSignature.verify_header(body, headers["Stripe-Signature"], key, tolerance=300)
        except SignatureVerificationError:
            return False
else:
    from slack_sdk.signature import SignatureVerifier

    def sign(body, at, keys):
        signature = SignatureVerifier(keys[-1]).generate_signature(timestamp=str(at), body=body)
        return {"X-Slack-Signature": signature, "X-Slack-Request-Timestamp": str(at)}

    def verify(body, headers, key):
        return SignatureVerifier(key).is_valid_request(body, headers)

for event, age, keys, suffix in [
    (1, 0, ["whsec_old"], ""),
    (1, 0, ["whsec_new"], ""),  # a repetition
    (2, 100, ["whsec_new"], ""),
    (3, 0, ["whsec_other", "whsec_new"], ""),
    (4, 0, ["whsec_other"], ""),
    (5, 400, ["whsec_new"], ""),
    (6, 0, ["whsec_new"], "\n"),
]:
    body = json.dumps({"id": f"evt_{event}", "event_id": f"Ev{event}", "Text": "Grüße <&>"}, ensure_ascii=False, indent=2)
    headers = sign(body, int(time.time()) - age, keys)
    is_valid = any(verify(body + suffix, headers, key) for key in known)
    answer = requests.post(url, data=(body + suffix).encode(), headers=headers)
    assert answer.ok if is_valid else answer.status_code == 401, (event, answer.status_code, answer.text)
