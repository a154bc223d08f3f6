"""A gunicorn configuration that patches before the application is preloaded."""

from gevent import monkey

monkey.patch_all()
