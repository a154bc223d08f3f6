"""A Flask application for gunicorn that calls the sidecar at import."""

import faulthandler
import os
import signal
from uuid import uuid4

import flask

import onceward

faulthandler.register(signal.SIGURG)  # Gunicorn does not use this signal, and other processes ignore it.
client = onceward.Client()
client.once("warm-up", uuid4(), os.getpid)
app = flask.Flask(__name__)
app.wsgi_app = onceward.wsgi.IdempotencyKey(app.wsgi_app, client, lambda environ: "alice")
app.post("/pay")(lambda: {"id": uuid4()})
