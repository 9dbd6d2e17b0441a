"""The Raft of ../raft/raft.py with mutual TLS on every connection. It trusts only the authority in ca.crt."""

import asyncio
import functools
import os
import runpy
import ssl


def context(purpose: ssl.Purpose) -> ssl.SSLContext:
    result = ssl.create_default_context(purpose, cafile="ca.crt")
    result.load_cert_chain(os.environ["CERT"], os.environ["KEY"])
    result.verify_mode = ssl.CERT_REQUIRED
    return result


asyncio.start_server = functools.partial(asyncio.start_server, ssl=context(ssl.Purpose.CLIENT_AUTH))
asyncio.open_connection = functools.partial(asyncio.open_connection, ssl=context(ssl.Purpose.SERVER_AUTH))
runpy.run_path("raft.py")
