"""A correct store on one node, which syncs each write, and logs each request with the time of its clock."""
import os
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self, status: int, body: bytes = b"") -> None:
        print(time.time_ns(), self.command, flush=True)
        self.wfile.write(b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))

    def do_GET(self) -> None:
        file = Path("data" + self.path)
        if file.exists():
            self.answer(200, file.read_bytes())
        else:
            self.answer(404)

    def do_PUT(self) -> None:
        temporary = f"data/new-{self.client_address[1]}"
        with open(temporary, "wb") as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])))
            file.flush()
            os.fsync(file.fileno())
        os.rename(temporary, "data" + self.path)
        directory = os.open("data", os.O_RDONLY)
        os.fsync(directory)
        os.close(directory)
        if "JOURNAL" in os.environ:
            with open(os.environ["JOURNAL"], "a") as journal:
                print(self.path, file=journal)
        self.answer(200)

    def log_message(self, *_: object) -> None:
        pass


if os.environ.get("HANGS"):
    print("counting", flush=True)
    rounds = 0
    while True:
        rounds += 1
if os.environ.get("READS_JOURNAL"):
    Path(os.environ["JOURNAL"]).read_text()
host, port = sys.argv[1].rsplit(":", 1)
ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
