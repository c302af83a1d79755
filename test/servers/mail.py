"""A mail server for tests, built on python3-aiosmtpd.

usage: mail.py DIR CERTIFICATE KEY STARTTLS_PORT TLS_PORT PLAIN_PORT

The STARTTLS and implicit TLS ports require authentication as MAIL_USER, with the password in
MAIL_PASSWORD or, with XOAUTH2, the token in the file DIR/../token. The plain port has neither
TLS nor authentication. Each message is saved in DIR/NUMBER.eml, and its envelope in DIR/NUMBER.json.

The local part of a recipient's address selects a fault:

  bounce  rejects the recipient with 550
  busy    rejects the first attempt with 451
  drop    closes the connection at RCPT
  cut     on the first attempt, aborts the connection after DATA without saving the message
  lost    on the first attempt, saves the message and aborts the connection before replying
"""
import asyncio, base64, json, os, ssl, sys, time

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

folder, certificate, key = sys.argv[1:4]
starttls, tls, plain = (int(p) for p in sys.argv[4:7])
password = os.environ["MAIL_PASSWORD"].encode()
greylisted, kept = set(), [sum(name.endswith(".eml") for name in os.listdir(folder))]  # includes messages from before a restart


class Handler:
    async def auth_XOAUTH2(self, server, args):
        # https://developers.google.com/gmail/imap/xoauth2-protocol: a failure is a challenge,
        # which the client answers with an empty line. Echoing the login is our own addition.
        path = os.path.join(folder, os.pardir, "token")
        if os.path.exists(path):
            with open(path, "rb") as f:
                if base64.b64decode(args[1]) == b"user=user\x01auth=Bearer " + f.read() + b"\x01\x01":
                    return AuthResult(success=True)
        await server.challenge_auth('{"status":"401","schemes":"bearer"}')
        return AuthResult(success=False, handled=False, message="535 5.7.8 not accepted: " + args[1])

    async def handle_RCPT(self, server, session, envelope, address, options):
        who = address.split("@")[0]
        if who == "bounce":
            return "550 5.1.1 no such user"
        if who == "busy" and address not in greylisted:
            greylisted.add(address)
            return "451 4.7.1 greylisted, try again"
        if who == "drop":
            server.transport.close()
            return "421 bye"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        who = envelope.rcpt_tos[0].split("@")[0]
        if who == "cut" and who not in greylisted:
            greylisted.add(who)
            server.transport.abort()
            return "421 bye"
        kept[0] += 1
        name = os.path.join(folder, "%04d" % kept[0])
        with open(name + ".eml", "wb") as f:
            f.write(envelope.original_content)
        with open(name + ".tmp", "w") as f:
            json.dump({"from": envelope.mail_from, "to": envelope.rcpt_tos, "tls": server.transport.get_extra_info("ssl_object") is not None, "auth": bool(session.authenticated),
                       "helo": session.host_name, "at": time.time()}, f)
        os.rename(name + ".tmp", name + ".json")
        if who == "lost" and who not in greylisted:
            greylisted.add(who)
            server.transport.abort()
        return "250 2.0.0 kept as %04d" % kept[0]


def authenticate(server, session, envelope, mechanism, data):
    ok = getattr(data, "login", b"") == os.environb[b"MAIL_USER"] and getattr(data, "password", b"") == password
    return AuthResult(success=ok, handled=False)


context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
context.load_cert_chain(certificate, key)
for controller in (
    Controller(Handler(), "127.0.0.1", starttls, tls_context=context, require_starttls=True, authenticator=authenticate, auth_required=True),
    Controller(Handler(), "127.0.0.1", tls, ssl_context=context, authenticator=authenticate, auth_required=True, auth_require_tls=False),
    Controller(Handler(), "127.0.0.1", plain),
):
    controller.start()
print("ready", flush=True)
while True:
    time.sleep(3600)
