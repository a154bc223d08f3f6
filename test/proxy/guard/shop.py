"""A shop that charges: one line in a file for each charge. A page of it charges twice by a double click."""
import os, sys, time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

PAGE = b"""<!doctype html><title>shop</title><button>Pay</button><p></p><script>
const pay = async (signal) => {
  const headers = { "idempotency-key": "order-1", "content-type": "text/plain" };
  return (await fetch("/charges", { method: "POST", headers, body: "slow", signal })).text();
};
const answers = [];
document.querySelector("button").onclick = () => answers.push(pay().catch(String));
document.querySelector("button").click();
document.querySelector("button").click();
pay(AbortSignal.timeout(50)).catch(() => pay()).then(async (late) => {
  document.querySelector("p").textContent = [...(await Promise.all(answers)), late].join("|");
});
</script>"""


class Shop(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.answer(200, PAGE, [("Content-Type", "text/html"), ("Set-Cookie", "session=alice")])

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        with open(sys.argv[1], "a") as ledger:
            ledger.write(f"{self.headers['Idempotency-Key']}\n")
        if body == "crash":
            os._exit(1)
        if body == "slow":
            time.sleep(0.3)
        with open(sys.argv[1]) as ledger:
            self.answer(201, f"receipt {len(ledger.readlines())}".encode(), [])

    def answer(self, status, body, headers):
        self.send_response(status)
        for name, value in [*headers, ("Content-Length", str(len(body)))]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


server = ThreadingHTTPServer(("127.0.0.1", int(sys.argv[2])), Shop)
print(server.server_port, flush=True)
server.serve_forever()
